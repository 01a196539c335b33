import type { FaultTools } from "./faultTools.ts";

/**
 * The others elect a new leader while the old one notices nothing. It is cut off, perhaps with a follower, or stands
 * still. Its clients keep quiet until the others have written, and then ask for what they have written.
 */
export function deposeLeader(tools: FaultTools): void {
  const { random, sids, network } = tools;
  const leader = tools.leaderSid();
  const others = sids.filter((sid) => sid !== leader);
  const left = [leader, ...others.slice(0, random.below(Math.floor(sids.length / 2)))];
  const lookMs = 700 + random.below(1200);
  for (const client of tools.clients) client.lookLater(left, lookMs);
  // The writes under way are answered first.
  tools.later(50, () => {
    tools.cutOff(left);
    for (const sid of others) if (!left.includes(sid)) tools.process(sid)?.dropConnections();
    const process = tools.process(leader);
    if (process !== null && random.chance(0.5))
      process.pausedUntilMs = Math.max(
        process.pausedUntilMs,
        network.time.nowMs + lookMs + random.below(600),
      );
    tools.later(lookMs + random.below(2000), () => network.healAll());
  });
}
