# compliance-reports.yaml - Automated compliance reporting
compliance:
  frameworks:
    soc2:
      controls:
        - CC6.1: "Logical and Physical Access Controls"
        - CC6.2: "Prior to Issuing System Credentials"
        - CC6.3: "Role-Based Access Control"
        - CC7.1: "Detection and Monitoring"
        - CC7.2: "Incident Response"
      reports:
        - access_review:
            schedule: monthly
            query: |
              SELECT user_id, role, last_access, permissions_used
              FROM user_access_summary
              WHERE period = 'last_30_days'
        
    hipaa:
      controls:
        - 164.308(a)(3): "Workforce Security"
        - 164.308(a)(4): "Information Access Management"
        - 164.312(b): "Audit Controls"
      reports:
        - phi_access:
            schedule: weekly
            query: |
              SELECT * FROM audit_log
              WHERE resource_type = 'phi_data'
              AND timestamp > NOW() - INTERVAL '7 days'
              
    gdpr:
      controls:
        - Article 32: "Security of Processing"
        - Article 33: "Breach Notification"
        - Article 35: "Data Protection Impact Assessment"
      reports:
        - data_access:
            schedule: on_demand
            query: |
              SELECT * FROM audit_log
              WHERE actor_id = $user_id
              AND action IN ('DataAccess', 'DataExport')
              
  # Retention policies by event type
  retention:
    default: 2555  # 7 years
    authentication: 365
    data_access: 2555
    configuration: 1095  # 3 years
    security: 2555
    compliance: 3650  # 10 years
