# enterprise-integrations.yaml
integrations:
  # Identity Providers
  identity:
    - okta:
        type: saml
        metadata_url: https://company.okta.com/app/metadata
    - azure_ad:
        type: oidc
        tenant_id: ${AZURE_TENANT}
    - ping_identity:
        type: saml
        entity_id: https://pingidentity.company.com
        
  # SIEM/Monitoring
  monitoring:
    - splunk:
        type: syslog
        endpoint: splunk.company.com:514
        format: cef
    - datadog:
        type: api
        api_key: ${DATADOG_API_KEY}
        site: datadoghq.com
    - elastic:
        type: beats
        endpoint: elastic.company.com:5044
        
  # Ticketing/ITSM
  itsm:
    - servicenow:
        type: rest_api
        instance: company.service-now.com
        integration: webhook
    - jira:
        type: rest_api
        url: https://company.atlassian.net
        project: INFRA
        
  # Cost Management
  finops:
    - cloudhealth:
        type: api
        endpoint: https://chapi.cloudhealthtech.com
    - apptio:
        type: csv_export
        schedule: daily
        s3_bucket: cost-exports
