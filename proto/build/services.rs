//! Generates method descriptors, clients and `Rpc` for the admin services on top of `src/grpc`, and leaves all other services
//! to tonic. The server side needs no generated code: `only1mcp-admin` registers a handler for each descriptor.

use prost_build::{Comments, Method, Service, ServiceGenerator};

const ADMIN_PACKAGE: &str = "only1mcp.admin.v1";
const IMPORTS: &str = "use tonic::{IntoRequest, Streaming};\nuse crate::grpc;";
const RPC_TRAIT: &str = "/// The request of an RPC. Its type selects the method.
pub trait Rpc: Clone + Send + Sync + 'static {
    /// A message, or a stream of them.
    type Response: Send + 'static;

    fn send<T: crate::grpc::Transport + 'static>(
        transport: T,
        response_bytes_max: usize,
        request: tonic::Request<Self>,
    ) -> crate::grpc::Pending<'static, Self::Response>;
}
";

pub struct Services {
    pub tonic: Box<dyn ServiceGenerator>,
    /// Code for the end of the admin package.
    pub constants: String,
    /// Each admin `Service/Method` generated so far.
    pub rpc_names: Vec<String>,
}

impl ServiceGenerator for Services {
    fn generate(&mut self, service: Service, out: &mut String) {
        if service.package != ADMIN_PACKAGE {
            return self.tonic.generate(service, out);
        }
        for method in &service.methods {
            assert!(!method.client_streaming, "{}: admin RPCs cannot stream requests", method.proto_name);
            self.rpc_names.push(format!("{}/{}", service.proto_name, method.proto_name));
        }
        let prefix = snake_case(&service.name);
        let methods = format!("use super::{prefix}_methods as methods;");
        for (suffix, imports, items) in
            [("methods", "", descriptors(&service)), ("client", &methods, client(&service))]
        {
            *out += &format!(
                "#[allow(unused_imports)]\npub mod {prefix}_{suffix} {{\n{IMPORTS}\n{imports}\n{items}}}\n"
            );
        }
        out.extend(service.methods.iter().map(|method| rpc(&service, method)));
    }

    fn finalize_package(&mut self, package: &str, out: &mut String) {
        if package == ADMIN_PACKAGE {
            *out += RPC_TRAIT;
            *out += &self.constants;
            *out += &format!(
                "/// Every `Service/Method`.\npub const RPC_NAMES: &[&str] = &{:?};\n",
                self.rpc_names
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
             grpc::Method::new(\"/{}.{}/{proto_name}\", \"{}/{proto_name}\");\n",
            static_name(method),
            service.package,
            service.proto_name,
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

/// Implements `Rpc`. A method that shares another's request gets a type of its own around it.
fn rpc(service: &Service, method: &Method) -> String {
    let Method { name, proto_name, input_type, output_type, .. } = method;
    let request = format!("{proto_name}Request");
    let (wrapper, unwrap) = if *input_type == request {
        (String::new(), "")
    } else {
        (
            format!("#[derive(Clone, Debug)]\npub struct {request}(pub {input_type});\n"),
            ".map(|request| request.0)",
        )
    };
    let response = if method.server_streaming {
        format!("tonic::Streaming<{output_type}>")
    } else {
        output_type.clone()
    };
    format!(
        "{wrapper}impl Rpc for {request} {{\n\
         type Response = {response};\n\
         fn send<T: crate::grpc::Transport + 'static>(transport: T, limit: usize, request: tonic::Request<Self>)\n\
         -> crate::grpc::Pending<'static, Self::Response> {{\n\
         let mut client = {}_client::{}Client::new(transport).max_decoding_message_size(limit);\n\
         Box::pin(async move {{ client.{name}(request{unwrap}).await }})\n}}\n}}\n",
        snake_case(&service.name),
        service.name,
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
