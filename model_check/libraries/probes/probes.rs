/// Records that a block of the library runs, in a file with a byte for each block.
#[inline(never)]
pub(crate) fn raft_ref_probe(block: u64) {
    static HITS: ::std::sync::OnceLock<Option<::std::fs::File>> = ::std::sync::OnceLock::new();
    let open =
        || ::std::fs::File::options().write(true).open(::std::env::var_os("RAFT_REF_PROBES")?).ok();
    if let Some(file) = HITS.get_or_init(open) {
        let _ = ::std::os::unix::fs::FileExt::write_at(file, &[1], block);
    }
}
