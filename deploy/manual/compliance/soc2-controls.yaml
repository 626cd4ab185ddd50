# soc2-controls.yaml - SOC2 compliance controls
soc2:
  trust_service_criteria:
    CC1_logical_physical_access:
      controls:
        - id: CC1.1
          description: "Prevent unauthorized access"
          implementation:
            - Multi-factor authentication
            - Role-based access control
            - Session timeout (15 minutes idle)
            - Account lockout (5 failed attempts)
          evidence:
            - Audit logs showing access attempts
            - MFA enrollment reports
            - Permission matrix documentation
            
        - id: CC1.2
          description: "Restrict physical access"
          implementation:
            - Datacenter SOC2 certification required
            - Encrypted storage at rest
            - Secure key management (HSM/KMS)
          evidence:
            - Provider compliance certificates
            - Encryption verification reports
            
    CC2_change_management:
      controls:
        - id: CC2.1
          description: "Baseline configurations"
          implementation:
            - Infrastructure as Code (Terraform)
            - Immutable deployments
            - Configuration drift detection
          evidence:
            - Git commit history
            - Deployment logs
            - Configuration scans
            
    CC3_risk_management:
      controls:
        - id: CC3.1
          description: "Risk assessment process"
          implementation:
            - Quarterly risk assessments
            - Vulnerability scanning (weekly)
            - Penetration testing (annual)
          evidence:
            - Risk assessment reports
            - Scan results
            - Pentest reports
            
    CC4_monitoring:
      controls:
        - id: CC4.1
          description: "Monitoring of controls"
          implementation:
            - Real-time security monitoring
            - Anomaly detection
            - Alerting and escalation
          evidence:
            - SIEM logs
            - Alert history
            - Incident reports
            
  reporting:
    frequency: annual
    auditor: "Big 4 Firm"
    report_sections:
      - Management assertion
      - Service auditor's report
      - System description
      - Trust service criteria
      - Control test results
