/* Runs the program that the first argument names, then exits even if a failed check left sockets open. */

for (const signal of ["SIGINT", "SIGTERM"]) process.on(signal, () => process.exit(1));
await import(`../${process.argv[2]}.js`);
process.stdout.write("", () => process.exit());
