/* Places together what an idle agent calls of the runtime and the C library, as order.txt does for C#. The kernel maps
 * 64 kB around each function that is called. A pattern that matches nothing costs only memory.
 * `perf record -e page-faults -c 1 -d` shows what an agent still touches after its first second. */
SECTIONS
{
  .text.idle :
  {
    /* The compiler's stubs, the runtime's helpers, and allocation. */
    */serf.o(.text)
    *libRuntime.*:*.S.o(.text)
    *libRuntime.*:*(.text.Rh* .text.*InterfaceDispatch* .text.*AllocHeap* .text.*CrstStatic* .text._ZN6Thread*)
    *libRuntime.*:*(.text.*HijackTarget* .text.*InitArrayLength* .text.*HeapVerifyLevel* .text.*CollectionCount*)
    *libRuntime.*:*(.text.*GCHeap5Alloc* .text.*allocate_more_space* .text.*allocate_soh* .text.*soh_try_fit*)
    *libRuntime.*:*(.text.*a_fit_segment_end* .text.*adjust_limit_clr* .text.*make_unused_array* .text.*gen_to_oh*)
    *libRuntime.*:*(.text.*grow_heap_segment* .text.*virtual_commit* .text.*VirtualCommit* .text.*allocation_event*)
    *libRuntime.*:*(.text.*GCHeap*Total* .text.*PalVirtualAlloc*)
    *(.text.*IsRuntimeProviderEnabled*)
    *libstdc*compat.a:*(.text .text.*)
    *libaotminipal.a:*(.text .text.*)
    *libSystem.Native.a:*(.text .text.*)

    /* System calls, locks, memory and arithmetic. */
    *libc.a:errno-loc.o(.text) *libc.a:cancellation.o(.text) *libc.a:pthread_mutex_*lock.o(.text)
    *libc.a:clock_gettime.o(.text) *libc.a:timerfd_settime.o(.text) *libc.a:*poll*.o(.text) *libc.a:sched_getcpu.o(.text)
    *libc.a:open64.o(.text) *libc.a:read.o(.text) *libc.a:pread64.o(.text) *libc.a:write.o(.text) *libc.a:close.o(.text)
    *libc.a:recv*.o(.text) *libc.a:send*.o(.text) *libc.a:ioctl.o(.text) *libc.a:madvise.o(.text) *libc.a:mprotect.o(.text)
    *libc.a:malloc.o(.text) *libc.a:mmap64.o(.text) *libc.a:memmove*.o(.text .text.*) *libc.a:memset*.o(.text .text.*)
    *libm*.a:?_exp*.o(.text) *libm*.a:?_log*.o(.text) *libm*.a:s_floor*.o(.text .text.*)
  }
}
INSERT BEFORE .text;
