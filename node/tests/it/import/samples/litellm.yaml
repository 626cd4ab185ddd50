model_list:
  - model_name: small
    litellm_params: { model: openai/small, api_key: hush-model, api_base: "http://127.0.0.1:14090/v1", rpm: 60 }
general_settings:
  master_key: hush-master
mcp_servers:
  lite_web: &web
    url: http://127.0.0.1:14090/mcp
    transport: http
    auth_type: api_key
    auth_value: hush-lite
    static_headers: { X-Lite: os.environ/TEAM }
    disallowed_tools: [lite_web-big]
    timeout: 90
  lite_local:
    transport: stdio
    command: /bin/sh
    args: [SCRIPT]
    env: { TOKEN: hush-lite-local }
  lite_few:
    <<: *web
    allowed_tools: [echo, 'f*']
  lite_team:
    url: http://127.0.0.1:14090/mcp
    auth_type: basic
    auth_value: ada:hush-basic
    access_groups: [Support Desk]
  lite_checked:
    url: http://127.0.0.1:14090/mcp
    allowed_params: { echo: [text] }
  lite_machine:
    url: http://127.0.0.1:14090/mcp
    auth_type: oauth2
    oauth2_flow: client_credentials
    client_id: gateway
    client_secret: hush-oauth
    token_url: http://127.0.0.1:14090/token
    scopes: [read]
    available_on_public_internet: false
