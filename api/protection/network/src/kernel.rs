//! The protection that only the kernel can give. A process never sees a connection whose TCP handshake is incomplete.

/// The setting of this process's network namespace.
const SYN_COOKIES: &str = "/proc/sys/net/ipv4/tcp_syncookies";

/// Whether SYN cookies are known to be on.
pub(crate) fn has_syn_cookies() -> bool {
    std::fs::read_to_string(SYN_COOKIES).is_ok_and(|setting| matches!(setting.trim(), "1" | "2"))
}
