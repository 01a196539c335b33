/*
 * Every entry point of a process imports this module before it loads the program. Without a listener, SIGUSR1
 * opens Node's debugger on the loopback interface, through which any local user can run code in the process.
 * Log rotation scripts often send this signal. `--disable-sigusr1` needs Node 22.14.
 */
process.on("SIGUSR1", () => undefined);
