//! Installs the compiler that builds the client for other systems, and the emulators in which tests run those builds.

use std::fs;
use std::path::{Path, PathBuf};

use anyhow::{Context, Result};

use super::debian::{self, Program};
use super::kit::Kit;
use super::{Peer, conda, directory, python};
use crate::run::Cmd;
use crate::workspace;

/// Zig is the C compiler and the linker, and has the C library of every target.
const ZIG: &str = "ziglang==0.16.0 cargo-zigbuild==0.25.1";
const RUST_VERSION: &str = "1.95.0";
const RUST_SOURCES: &str = "lib/rustlib/src/rust/library";
const QEMU: Program = Program { name: "qemu-aarch64", package: "qemu-user", path: "usr/bin/qemu-aarch64" };
const WINE_LIBRARIES: &str = "usr/lib/x86_64-linux-gnu/wine/x86_64-windows";
/// Rust's standard library imports this function, which Wine 8 lacks.
const PROCESS_PRNG: &str = "
    unsigned char SystemFunction036(void *buffer, unsigned long length);
    __declspec(dllexport) int ProcessPrng(void *buffer, unsigned long long length) {
        return SystemFunction036(buffer, length);
    }";

/// A Rust that compiles the standard library from source, so that it needs no download for each target, and Zig.
pub struct CrossCompiler {
    pub sysroot: PathBuf,
    /// The Python environment with Zig.
    environment: PathBuf,
}

impl CrossCompiler {
    pub fn ensure() -> Result<Self> {
        let kit = Kit::open(directory()?)?;
        Ok(Self { sysroot: rust_with_sources(&kit)?, environment: python::environment(&kit, "zig", ZIG)? })
    }

    /// Returns the equivalent of `cargo rustc` for a profile that aborts on a panic.
    pub fn build(&self) -> Result<Cmd> {
        let bin = self.environment.join("bin");
        let command = Cmd::new(bin.join("cargo-zigbuild")).args(["rustc", "-Zbuild-std=std,panic_abort"]);
        command
            .env("RUSTC_BOOTSTRAP", "1")
            .env("CARGO", self.sysroot.join("bin/cargo"))
            .env("RUSTC", self.sysroot.join("bin/rustc"))
            // Cargo points this at its own Rust, whose compiler library would bring its sysroot along.
            .env("LD_LIBRARY_PATH", self.sysroot.join("lib"))
            .env("CARGO_ZIGBUILD_ZIG_PATH", self.zig()?.join("zig"))
            .env("CARGO_ZIGBUILD_CACHE_DIR", self.environment.join("cache"))
            .env("ZIG_GLOBAL_CACHE_DIR", self.environment.join("cache"))
            .path_first(&bin)
    }

    /// Returns the directory of Zig and its libraries.
    pub fn zig(&self) -> Result<PathBuf> {
        let ask = ["-c", "import ziglang; print(ziglang.__path__[0])"];
        Ok(Cmd::new(self.environment.join("bin/python")).args(ask).read()?.into())
    }
}

/// Returns the sysroot of this machine's Rust if it has the standard library's sources, or else of conda-forge's.
fn rust_with_sources(kit: &Kit) -> Result<PathBuf> {
    let own = workspace::sysroot()?;
    if own.join(RUST_SOURCES).is_dir() {
        return Ok(own);
    }
    let advice = "the standard library's sources are missing: run `rustup component add rust-src`";
    let host = format!("rust-std-{}-unknown-linux-gnu", std::env::consts::ARCH);
    let [rust, sources, host] = ["rust", "rust-src", &host].map(|name| format!("{name}=={RUST_VERSION}"));
    let bin = conda::install(kit, &conda::program().context(advice)?, &rust, &["--no-deps", &sources, &host]);
    Ok(bin.context(advice)?.with_file_name(""))
}

/// Installs the cross compiler, `bin/qemu-aarch64`, `bin/wine` and `bin/wineserver`.
pub fn ensure(kit: &Kit) -> Result<Vec<Peer>> {
    let compiler = CrossCompiler::ensure()?;
    kit.starter("zig", &compiler.zig()?.join("zig"), &[])?;
    let peer = |name, flag, origin| anyhow::Ok(Peer { name, version: kit.version(name, flag)?, origin });
    ensure_wine(kit, &compiler).context("Wine")?;
    Ok(vec![
        peer("zig", "version", "PyPI, ziglang".to_owned())?,
        peer(QEMU.name, "--version", debian::ensure_with_dependencies(kit, &QEMU)?)?,
        peer("wineserver", "--version", "Debian package wine64".to_owned())?,
    ])
}

fn ensure_wine(kit: &Kit, compiler: &CrossCompiler) -> Result<()> {
    let dir = debian::unpack_with_dependencies(kit, "wine", &["wine64", "libwine", "libz-mingw-w64"])?;
    let (bin, libraries) = (dir.join("usr/lib/wine"), dir.join(WINE_LIBRARIES));
    let random = libraries.join("bcryptprimitives.dll");
    if !random.exists() {
        // The package's script looks for the server at its installed path.
        fs::copy(bin.join("wineserver64"), bin.join("wineserver"))?;
        install_library(&dir.join("usr/x86_64-w64-mingw32/lib/zlib1.dll"), &libraries.join("zlib1.dll"))?;
        fs::write(dir.join("random.c"), PROCESS_PRNG)?;
        let compile = "cc -target x86_64-windows-gnu -shared -o bcryptprimitives.dll random.c -ladvapi32";
        Cmd::new(kit.path("bin/zig"))
            .dir(&dir)
            .env("ZIG_GLOBAL_CACHE_DIR", compiler.environment.join("cache"))
            .args(compile.split(' '))
            .quiet()?;
        install_library(&dir.join("bcryptprimitives.dll"), &random)?;
    }
    kit.starter_with_libraries("wine", &bin.join("wine64"), &debian::libraries(&dir))?;
    kit.starter_with_libraries("wineserver", &bin.join("wineserver"), &debian::libraries(&dir))
}

/// Wine takes a library from its own directory only if it has this mark after the DOS header.
fn install_library(from: &Path, to: &Path) -> Result<()> {
    let mut library = fs::read(from).with_context(|| format!("cannot read {}", from.display()))?;
    let mark = b"Wine builtin DLL\0";
    library.splice(64..64 + mark.len(), *mark);
    fs::write(to, library).with_context(|| format!("cannot write {}", to.display()))
}
