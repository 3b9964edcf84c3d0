//! Tells valgrind's memcheck of writes by other processes, which it cannot see. If this process has last put `None`
//! into shared memory, memcheck would take the value of another one's `Some` for uninitialised.
//!
//! Unsafe: valgrind's client request, a sequence of instructions that does nothing on a real processor.

/// Marks a value in shared memory as initialised. Does nothing in release builds.
pub fn mark_defined<T>(value: *mut T) -> *mut T {
    #[cfg(all(debug_assertions, target_arch = "x86_64"))]
    {
        const MAKE_MEM_DEFINED: usize = 0x4d43_0002;
        let request = [MAKE_MEM_DEFINED, value.addr(), size_of::<T>(), 0, 0, 0];
        // SAFETY: the rotations add up to two whole turns, so only the flags and valgrind's answer in rdx change.
        unsafe {
            core::arch::asm!(
                "rol rdi, 3", "rol rdi, 13", "rol rdi, 61", "rol rdi, 51", "xchg rbx, rbx",
                in("rax") request.as_ptr(),
                inout("rdx") 0_usize => _,
                options(nostack),
            );
        }
    }
    value
}
