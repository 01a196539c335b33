/**
 * Call this before listening. On macOS, BSD and Windows, a socket can bind 127.0.0.1 while another program
 * listens on all addresses at the same port, and vice versa. One program then silently receives the other's
 * connections. This rejects with EADDRINUSE in that case, as Linux does in `listen`.
 *
 * @param host Null for all addresses of the machine.
 */
export async function checkPortOverlap(host: string | null, port: number): Promise<void> {
  if (process.platform === "linux" || port === 0) return;
  const { rejectIfListening } = await import("./overlappingListener.ts");
  await rejectIfListening(host, port);
}
