//! Generates clients and servers for the admin services on top of `src/grpc`, and leaves all other services to tonic.
//!
//! The traits are implemented with plain `async fn`. The lifetime bounds that `async_trait` adds would keep the compiler
//! from caching its proof that the replicated state is `Send`, which it would then repeat for every method.

use prost_build::{Comments, Method, Service, ServiceGenerator};

const ADMIN_PACKAGE: &str = "only1mcp.admin.v1";
const IMPORTS: &str = "use tonic::{IntoRequest, Request, Response, Status, Streaming};\nuse crate::grpc;";

pub struct Services {
    pub tonic: Box<dyn ServiceGenerator>,
}

impl ServiceGenerator for Services {
    fn generate(&mut self, service: Service, out: &mut String) {
        if service.package != ADMIN_PACKAGE {
            return self.tonic.generate(service, out);
        }
        for method in &service.methods {
            assert!(!method.client_streaming, "{}: admin RPCs cannot stream requests", method.proto_name);
        }
        let prefix = snake_case(&service.name);
        let methods = format!("use super::{prefix}_methods as methods;");
        for (suffix, imports, items) in [
            ("methods", "", descriptors(&service)),
            ("client", &methods, client(&service)),
            ("server", &methods, server(&service)),
        ] {
            *out += &format!(
                "#[allow(unused_imports)]\npub mod {prefix}_{suffix} {{\n{IMPORTS}\n{imports}\n{items}}}\n"
            );
        }
    }
}

/// One static per method. A static is compiled in this crate, so all users share its encoders and decoders.
fn descriptors(service: &Service) -> String {
    let descriptor = |method: &Method| {
        let Method { proto_name, input_type, output_type, .. } = method;
        format!(
            "pub static {}: grpc::Method<super::{input_type}, super::{output_type}> = \
             grpc::Method::new(\"/{}.{}/{proto_name}\");\n",
            static_name(method),
            service.package,
            service.proto_name,
        )
    };
    service.methods.iter().map(descriptor).collect()
}

fn client(service: &Service) -> String {
    let function = |method: &Method| {
        let Method { name, input_type, output_type, .. } = method;
        let (kind, future) = if method.server_streaming {
            ("streaming", format!("grpc::Pending<'_, Streaming<super::{output_type}>>"))
        } else {
            ("unary", format!("grpc::UnaryResponse<'_, super::{output_type}>"))
        };
        format!(
            "{}pub fn {name}(&mut self, request: impl IntoRequest<super::{input_type}>) -> {future} {{\n\
             self.0.{kind}(&methods::{}, request.into_request())\n}}\n",
            docs(&method.comments),
            static_name(method),
        )
    };
    let (name, functions) = (&service.name, service.methods.iter().map(function).collect::<String>());
    format!(
        "{}#[derive(Debug, Clone)]\n\
         pub struct {name}Client<T>(grpc::Client<T>);\n\
         impl<T: grpc::Transport> {name}Client<T> {{\n\
         pub fn new(transport: T) -> Self {{ Self(grpc::Client::new(transport)) }}\n\
         /// Limits the size of a response. Units: bytes. The default is 4 MiB.\n\
         pub fn max_decoding_message_size(self, limit: usize) -> Self {{\n\
         Self(self.0.max_decoding_message_size(limit))\n}}\n\
         {functions}}}\n",
        docs(&service.comments),
    )
}

fn server(service: &Service) -> String {
    let (mut declarations, mut registrations) = (String::new(), String::new());
    for method in &service.methods {
        let Method { name, proto_name, input_type, output_type, .. } = method;
        let (kind, response) = if method.server_streaming {
            declarations += &format!(
                "type {proto_name}Stream: futures_util::Stream<Item = Result<super::{output_type}, Status>> \
                 + Send + 'static;\n"
            );
            ("streaming", format!("Self::{proto_name}Stream"))
        } else {
            ("unary", format!("super::{output_type}"))
        };
        declarations += &format!(
            "{}fn {name}(&self, request: Request<super::{input_type}>) \
             -> impl Future<Output = Result<Response<{response}>, Status>> + Send;\n",
            docs(&method.comments),
        );
        registrations += &format!(
            "server.add_{kind}(&methods::{}, &service, |service, request| Box::pin(service.{name}(request)));\n",
            static_name(method),
        );
    }
    let Service { name, package, proto_name, .. } = service;
    format!(
        "{}pub trait {name}: Send + Sync + 'static {{\n{declarations}}}\n\
         /// Returns the gRPC server that dispatches requests to `service`.\n\
         pub fn server(service: impl {name}) -> grpc::Server {{\n\
         let service = std::sync::Arc::new(service);\n\
         let mut server = grpc::Server::new(\"{package}.{proto_name}\");\n\
         {registrations}server\n}}\n",
        docs(&service.comments),
    )
}

fn docs(comments: &Comments) -> String {
    let mut text = String::new();
    comments.append_with_indent(0, &mut text);
    text
}

fn static_name(method: &Method) -> String {
    snake_case(&method.proto_name).to_uppercase()
}

fn snake_case(name: &str) -> String {
    let mut snake = String::new();
    for letter in name.chars() {
        if letter.is_uppercase() && !snake.is_empty() {
            snake.push('_');
        }
        snake.push(letter.to_ascii_lowercase());
    }
    snake
}
