# waf-rules.yaml - Web Application Firewall configuration
waf:
  rules:
    # SQL Injection protection
    - id: sql_injection
      priority: 1
      action: block
      patterns:
        - "(?i)(union|select|insert|update|delete|drop).*(?i)(from|where)"
        - "(?i)(exec|execute|sp_executesql)"
        - "(?i)(script|javascript|vbscript)"
        
    # XSS protection
    - id: xss_protection
      priority: 2
      action: block
      patterns:
        - "<script[^>]*>.*?</script>"
        - "javascript:[^\"]*"
        - "on\\w+\\s*=\\s*[\"'][^\"']+[\"']"
        
    # Path traversal
    - id: path_traversal
      priority: 3
      action: block
      patterns:
        - "\\.\\./\\.\\."
        - "/etc/passwd"
        - "c:\\\\windows\\\\system32"
        
    # Rate limiting by IP
    - id: rate_limit_ip
      priority: 10
      action: throttle
      limits:
        - 100/minute
        - 1000/hour
        - 10000/day
        
    # Geo-blocking (optional)
    - id: geo_block
      priority: 20
      action: block
      countries:
        - KP  # North Korea
        - IR  # Iran (if required by sanctions)
      whitelist:
        - 10.0.0.0/8     # Internal networks
        - 172.16.0.0/12
        - 192.168.0.0/16
        
  ddos_protection:
    # Layer 7 DDoS protection
    challenge_threshold: 100/second
    captcha_threshold: 500/second
    block_threshold: 1000/second
    
    # SYN flood protection
    syn_cookies: true
    syn_threshold: 1000/second
    
    # Connection limits
    max_connections_per_ip: 100
    max_requests_per_connection: 1000
