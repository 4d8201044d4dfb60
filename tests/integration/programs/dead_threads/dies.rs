//! One thread ends normally, and another panics. The process lives on.

fn main() {
    std::thread::spawn(|| eprintln!("error: bad term 6")).join().ok();
    std::thread::spawn(|| panic!("bad term 7")).join().ok();
}
