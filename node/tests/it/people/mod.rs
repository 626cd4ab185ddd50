//! People log in with a real browser and the official TypeScript client, each request on another of three nodes, at real
//! providers of every type.

mod behind_proxy;
mod company;
mod office;
mod own;
mod provisioning;
mod specification;
