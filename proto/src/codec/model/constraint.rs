//! Conditions of roles, grants and tenants.

use only1mcp_domain::model::{Constraints, TimeWindow, Weekdays};

use crate::codec::error::{DecodeError, Problem};
use crate::codec::messages::messages;
use crate::model;

impl From<&TimeWindow> for model::TimeWindow {
    fn from(window: &TimeWindow) -> Self {
        Self {
            zone: window.zone.clone(),
            days: window.days.0.into(),
            start_minute: window.start_minute.into(),
            end_minute: window.end_minute.into(),
        }
    }
}

impl TryFrom<model::TimeWindow> for TimeWindow {
    type Error = DecodeError;

    fn try_from(wire: model::TimeWindow) -> Result<Self, DecodeError> {
        let minute = |what, value: u32| {
            let problem = Problem::TooLarge { found: value.into(), max: u16::MAX.into() };
            u16::try_from(value).map_err(|_| DecodeError::new(what, problem))
        };
        let days = u8::try_from(wire.days).map_err(|_| {
            let problem = Problem::TooLarge { found: wire.days.into(), max: u8::MAX.into() };
            DecodeError::new("TimeWindow.days", problem)
        })?;
        Ok(Self {
            zone: wire.zone,
            days: Weekdays(days),
            start_minute: minute("TimeWindow.start_minute", wire.start_minute)?,
            end_minute: minute("TimeWindow.end_minute", wire.end_minute)?,
        })
    }
}

messages! {
    Constraints <=> model::Constraints {
        time_window: optional_message, ip_allowlist: optional_parsed_list, mfa_required,
        allowed_projects: optional_text_list, allowed_servers: optional_text_list, calls: conditions,
        max_requests_per_hour, cost_limit_daily_pico_usd: optional_money,
    }
}
