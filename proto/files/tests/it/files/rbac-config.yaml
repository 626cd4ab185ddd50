# rbac-config.yaml - Enterprise RBAC configuration
rbac:
  version: "1.0"
  
  # Custom roles definition
  roles:
    - id: senior_developer
      name: Senior Developer
      description: Extended developer permissions with server management
      inherits_from:
        - developer
      permissions:
        - ServerCreate
        - ServerModify
        - CostAllocate
      constraints:
        mfa_required: true
        cost_limit_daily: 500.0
        
    - id: team_lead
      name: Team Lead
      description: Team management and budget control
      inherits_from:
        - senior_developer
      permissions:
        - UserModify
        - RoleAssign
        - CostBudgetSet
      constraints:
        allowed_projects:
          - project_alpha
          - project_beta
          
  # Role assignments
  assignments:
    - user: alice@company.com
      roles:
        - admin
      conditions:
        require_mfa: true
        ip_allowlist:
          - 10.0.0.0/8
          
    - user: bob@company.com
      roles:
        - developer
      projects:
        - project_alpha
        
  # Fine-grained tool permissions
  tool_permissions:
    - tool: production_database_write
      allowed_roles:
        - admin
        - senior_developer
      require_approval: true
      
    - tool: cost_expensive_api
      allowed_roles:
        - team_lead
      rate_limit: 10/hour
