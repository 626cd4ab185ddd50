# cost-reporting.yaml - Cost analytics configuration
cost_reporting:
  dashboards:
    executive:
      widgets:
        - total_spend_mtd:
            type: metric
            query: |
              SELECT SUM(total_cost) as spend
              FROM cost_records
              WHERE timestamp >= DATE_TRUNC('month', NOW())
              
        - spend_by_department:
            type: pie_chart
            query: |
              SELECT cost_center, SUM(total_cost) as spend
              FROM cost_records
              WHERE timestamp >= DATE_TRUNC('month', NOW())
              GROUP BY cost_center
              
        - trend_analysis:
            type: line_chart
            query: |
              SELECT DATE_TRUNC('day', timestamp) as date,
                     SUM(total_cost) as daily_spend
              FROM cost_records
              WHERE timestamp >= NOW() - INTERVAL '30 days'
              GROUP BY date
              ORDER BY date
              
    team_lead:
      widgets:
        - team_spend:
            type: table
            query: |
              SELECT user_id, 
                     COUNT(*) as requests,
                     SUM(total_tokens) as tokens,
                     SUM(total_cost) as cost
              FROM cost_records
              WHERE project_id = $project_id
              AND timestamp >= DATE_TRUNC('week', NOW())
              GROUP BY user_id
              ORDER BY cost DESC
              
        - model_usage:
            type: bar_chart
            query: |
              SELECT model_name,
                     COUNT(*) as calls,
                     SUM(total_cost) as cost
              FROM cost_records
              WHERE project_id = $project_id
              GROUP BY model_name
              
  alerts:
    - budget_exceeded:
        condition: spent > budget_amount
        channels:
          - email
          - slack
          - pagerduty
        
    - unusual_spike:
        condition: daily_spend > avg_daily_spend * 2
        channels:
          - email
          - slack
          
  chargeback:
    schedule: monthly
    reports:
      - department_invoice:
          template: invoice.html
          data_query: |
            SELECT cost_center,
                   SUM(total_cost) as total,
                   jsonb_agg(jsonb_build_object(
                     'date', timestamp,
                     'project', project_id,
                     'cost', total_cost
                   )) as line_items
            FROM cost_records
            WHERE timestamp >= DATE_TRUNC('month', NOW() - INTERVAL '1 month')
            AND timestamp < DATE_TRUNC('month', NOW())
            GROUP BY cost_center
