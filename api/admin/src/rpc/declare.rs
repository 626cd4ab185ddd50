//! The macros that turn the table of RPCs into gRPC servers, the authority table and the `Write` implementations.

/// Declares services. Each RPC is one row: `unary|stream METHOD: need => handler[, write kind];`. The `need` also
/// selects the checks of the gate, and a row without one does not compile.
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

        /// Builds the gRPC server of each service.
        pub(crate) fn servers(core: &Arc<Core>) -> Vec<Server> {
            let core = Arc::new(core.clone());
            vec![$({
                let mut server = Server::new(concat!("only1mcp.admin.v1.", stringify!($service)));
                $(register!($kind server, core, pb::$methods::$method, $handler);)*
                server$(.max_decoding_message_size($bytes_max))?
            }),*]
        }

        $($($(impl_write!($write $($request)+);)?)*)*
    };
}

/// Adds one RPC to a server. The request passes the gate before its handler runs. A streaming handler outlives the
/// request, so it owns its arguments.
macro_rules! register {
    (unary $server:ident, $core:ident, $method:path, $handler:path) => {
        $server.add_unary(&$method, &$core, |core, request| {
            Box::pin(async move {
                let (call, message) = core.open($method.name, request).await?;
                Ok(Response::new(Box::pin($handler(core, &call, message)).await?))
            })
        })
    };
    (stream $server:ident, $core:ident, $method:path, $handler:path) => {
        $server.add_streaming(&$method, &$core, |core, request| {
            Box::pin(async move {
                let (call, message) = core.open($method.name, request).await?;
                let responses = Box::pin($handler(core.clone(), call, message)).await?;
                Ok(Response::new(ReceiverStream::new(responses)))
            })
        })
    };
}

pub(super) use {register, services};
