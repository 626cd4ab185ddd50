# tenant-provisioning.yaml - Automated tenant onboarding
provisioning:
  templates:
    unlimited:
      tier: unlimited
      isolation: logical
      quotas: {}

    starter:
      tier: starter
      isolation: logical
      quotas:
        max_concurrent_requests: 10
        max_requests_per_minute: 100
        cpu_cores: 0.5
        memory_gb: 1
        storage_gb: 10
        max_backends: 5
        max_users: 10
        max_tokens_per_day: 100000
        
    professional:
      tier: professional
      isolation: hybrid
      quotas:
        max_concurrent_requests: 100
        max_requests_per_minute: 1000
        cpu_cores: 4
        memory_gb: 8
        storage_gb: 100
        max_backends: 50
        max_users: 100
        max_tokens_per_day: 1000000
        
    enterprise:
      tier: enterprise
      isolation: physical
      quotas:
        max_concurrent_requests: 1000
        max_requests_per_minute: 10000
        cpu_cores: 32
        memory_gb: 64
        storage_gb: 1000
        max_backends: unlimited
        max_users: unlimited
        max_tokens_per_day: unlimited
        
  automation:
    - step: create_namespace
      actions:
        - create_database_schema
        - create_storage_bucket
        - generate_encryption_keys
        
    - step: configure_network
      actions:
        - allocate_ip_range
        - create_firewall_rules
        - setup_dns_records
        
    - step: deploy_resources
      actions:
        - provision_compute
        - configure_load_balancer
        - setup_monitoring
        
    - step: initialize_tenant
      actions:
        - create_admin_user
        - send_welcome_email
        - schedule_onboarding_call
