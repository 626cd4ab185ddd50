//! The macros that turn the table of RPCs into gRPC servers, the authority table and the `Write` implementations.

/// Declares services. Each RPC is one row: `unary|stream METHOD: need => handler[, write kind];`. The `need` also
/// selects the checks of the gate. The build fails for a row without one, and for an RPC without a row.
///
/// The write kinds are `write(Request)`, `conditional(Request)` if it supports `if_revision`, and
/// `secret(Request id_function)` if its response shows a secret once.
macro_rules! services {
    ($(
        $service:ident in $methods:ident $(, request_bytes_max = $bytes_max:ident)? {
            $($kind:ident $method:ident: $need:expr => $handler:path $(, $write:ident($($request:ident)+))?;)*
        }
    )*) => {
        /// Full names of the services, as the health and reflection services list them.
        pub const SERVICES: &[&str] = &[$(concat!("only1mcp.admin.v1.", stringify!($service))),*];

        /// Each `Service/Method` and the authority that it needs.
        pub(crate) static AUTHORITY: &[(&str, RequiredAuthority)] = &[$($((pb::$methods::$method.name, $need),)*)*];

        const _: () = {
            let rows = [$($(pb::$methods::$method.name,)*)*];
            if let Some(rpc) = super::declare::first_missing(pb::RPC_NAMES, &rows) {
                panic!("{}", rpc); // This RPC needs a row in `table.rs`.
            }
            assert!(rows.len() == pb::RPC_NAMES.len(), "an RPC has two rows");
        };

        /// Builds the gRPC server of each service.
        pub(crate) fn servers(core: &Arc<Core>) -> Vec<Server> {
            let core = Arc::new(core.clone());
            vec![$({
                let mut server = Server::new(concat!("only1mcp.admin.v1.", stringify!($service)));
                $(register!($kind server, core, pb::$methods::$method, $handler $(, $write)?);)*
                server.wrap_handlers(&|path, handler| crate::progress::requests::with_progress(&core, path, handler));
                server$(.max_decoding_message_size($bytes_max))?
            }),*]
        }

        $($($(impl_write!($write $($request)+);)?)*)*
    };
}

/// Adds one RPC to a server. The request passes the gate before its handler runs. A streaming handler outlives the
/// request, so it owns its arguments.
macro_rules! register {
    (unary $server:ident, $core:ident, $method:path, $handler:path $(, $write:ident)?) => {
        $server.add_unary(&$method, &$core, |core, request| {
            Box::pin(async move {
                let (call, message) = core.open(&$method, register!(@as_write $($write)?), request).await?;
                Ok(Response::new(Box::pin($handler(core, &call, message)).await?))
            })
        })
    };
    (stream $server:ident, $core:ident, $method:path, $handler:path $(, $write:ident)?) => {
        $server.add_streaming(&$method, &$core, |core, request| {
            Box::pin(async move {
                let (call, message) = core.open(&$method, register!(@as_write $($write)?), request).await?;
                let responses = Box::pin($handler(core.clone(), call, message)).await?;
                Ok(Response::new(ReceiverStream::new(responses)))
            })
        })
    };
    (@as_write) => { |_| None };
    (@as_write $write:ident) => { |message| Some(message) };
}

pub(super) use {register, services};

/// Returns the first of `rpcs` that is not among `rows`.
pub(super) const fn first_missing<'a>(mut rpcs: &[&'a str], rows: &[&str]) -> Option<&'a str> {
    while let [rpc, rest @ ..] = rpcs {
        if !contains(rows, rpc) {
            return Some(*rpc);
        }
        rpcs = rest;
    }
    None
}

const fn contains(mut names: &[&str], wanted: &str) -> bool {
    while let [name, rest @ ..] = names {
        // `==` is not available in constants.
        if name.len() == wanted.len() && name.eq_ignore_ascii_case(wanted) {
            return true;
        }
        names = rest;
    }
    false
}

#[cfg(test)]
mod tests {
    use only1mcp_proto::admin::RPC_NAMES;

    use super::first_missing;

    #[test]
    fn rpc_without_a_row_is_named() {
        assert_eq!(first_missing(RPC_NAMES, RPC_NAMES), None);
        for position in 0..RPC_NAMES.len() {
            let mut rows = RPC_NAMES.to_vec();
            let removed = rows.remove(position);
            assert_eq!(first_missing(RPC_NAMES, &rows), Some(removed));
        }
    }
}
