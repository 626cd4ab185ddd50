# oauth-providers.yaml - Multi-provider configuration
authentication:
  providers:
    # Okta SAML
    - type: saml
      id: okta_saml
      enabled: true
      metadata_url: https://company.okta.com/app/metadata
      entity_id: https://only1mcp.company.com
      attribute_mapping:
        email: http://schemas.xmlsoap.org/ws/2005/05/identity/claims/emailaddress
        name: http://schemas.xmlsoap.org/ws/2005/05/identity/claims/name
        groups: http://schemas.xmlsoap.org/ws/2005/05/identity/claims/group
      
    # Azure AD OIDC
    - type: oidc
      id: azure_ad
      enabled: true
      issuer: https://login.microsoftonline.com/{tenant}/v2.0
      client_id: ${AZURE_CLIENT_ID}
      client_secret: ${AZURE_CLIENT_SECRET}
      scopes:
        - openid
        - email
        - profile
        - offline_access
        
    # GitHub OAuth2 (for developers)
    - type: oauth2
      id: github
      enabled: true
      authorize_url: https://github.com/login/oauth/authorize
      token_url: https://github.com/login/oauth/access_token
      client_id: ${GITHUB_CLIENT_ID}
      client_secret: ${GITHUB_CLIENT_SECRET}
      scopes:
        - read:user
        - read:org
        
    # LDAP/Active Directory
    - type: ldap
      id: corporate_ad
      enabled: true
      server: ldaps://ad.company.com:636
      bind_dn: CN=svc_only1mcp,OU=ServiceAccounts,DC=company,DC=com
      bind_password: ${LDAP_BIND_PASSWORD}
      search_base: DC=company,DC=com
      search_filter: (&(objectClass=user)(sAMAccountName={username}))
      group_search_base: OU=Groups,DC=company,DC=com
      group_search_filter: (&(objectClass=group)(member={dn}))
      
  # Session configuration
  session:
    jwt_secret: ${JWT_SECRET}  # RS256 key for production
    access_token_ttl: 900       # 15 minutes
    refresh_token_ttl: 2592000  # 30 days
    idle_timeout: 3600          # 1 hour
    absolute_timeout: 28800     # 8 hours
    
  # MFA configuration
  mfa:
    required_for_roles:
      - admin
      - auditor
    providers:
      - totp
      - webauthn
      - sms  # Twilio integration
    backup_codes: 10
