//! The `only1` binary.

fn main() -> std::process::ExitCode {
    only1::cli::main()
}
