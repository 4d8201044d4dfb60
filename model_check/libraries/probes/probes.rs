/// Records that a block of the library runs, in a file with a byte for each block.
///
/// Mapping the file would need unsafe code, which a crate may forbid. So each call writes, unless
/// `RAFT_REF_PROBES_KEPT` says that the file is never cleared.
#[inline(never)]
#[allow(warnings, unused, unused_extern_crates, unused_qualifications)]
pub(crate) fn raft_ref_probe(block: usize) {
    extern crate std; // the crate may be no_std
    struct Hits {
        file: std::fs::File,
        is_kept: bool,
        written: std::cell::RefCell<std::vec::Vec<bool>>,
    }
    std::thread_local!(static HITS: std::option::Option<Hits> = {
        let path = std::env::var_os("RAFT_REF_PROBES");
        path.and_then(|path| std::fs::OpenOptions::new().write(true).open(path).ok()).map(|file| {
            let is_kept = std::env::var_os("RAFT_REF_PROBES_KEPT").is_some();
            Hits { file, is_kept, written: std::default::Default::default() }
        })
    });
    let _ended = HITS.try_with(|hits| {
        if let Some(hits) = hits {
            let mut written = hits.written.borrow_mut();
            if written.len() <= block {
                written.resize(block + 1, false);
            }
            if !std::mem::replace(&mut written[block], hits.is_kept) {
                let _failed = std::os::unix::fs::FileExt::write_at(&hits.file, &[1], block as u64);
            }
        }
    });
}
