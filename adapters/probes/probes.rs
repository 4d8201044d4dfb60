/// Records that a block of the library runs, in a file with a byte for each block.
///
/// Mapping the file would need unsafe code, which a crate may forbid. So each call writes, unless
/// `RAFT_REF_PROBES_KEPT` says that the file is never cleared.
#[inline(never)]
#[allow(warnings, unused, unused_extern_crates, unused_qualifications)]
pub(crate) fn raft_ref_probe(block: usize) {
    extern crate std; // the crate may be no_std
    type Flag = std::sync::atomic::AtomicBool;
    const BLOCKS: usize = 1 << 18;
    const UNSET: Flag = Flag::new(false);
    /// The blocks that need no further write. A search calls this function millions of times.
    static IS_DONE: [Flag; BLOCKS] = [UNSET; BLOCKS];

    #[cold]
    #[inline(never)]
    fn write(block: usize) {
        std::thread_local!(static HITS: std::option::Option<(std::fs::File, bool)> = {
            std::env::var_os("RAFT_REF_PROBES")
                .and_then(|path| std::fs::OpenOptions::new().write(true).open(path).ok())
                .map(|file| (file, std::env::var_os("RAFT_REF_PROBES_KEPT").is_some()))
        });
        let _ended = HITS.try_with(|hits| {
            let is_done = hits.as_ref().map_or(true, |hits| {
                std::os::unix::fs::FileExt::write_at(&hits.0, &[1], block as u64).is_ok() && hits.1
            });
            if block < BLOCKS {
                IS_DONE[block].store(is_done, std::sync::atomic::Ordering::Relaxed);
            }
        });
    }

    if block >= BLOCKS || !IS_DONE[block].load(std::sync::atomic::Ordering::Relaxed) {
        write(block);
    }
}
