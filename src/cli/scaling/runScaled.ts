import type { ServerConfig } from "../../server/config/serverConfig.ts";
import { setMemberRegistry } from "../../server/peers/memberLookup.ts";
import { runServer as runMember, type RunHooks, type Server } from "../../server/server.ts";
import { prepareVolumes } from "./copiedVolumes.ts";
import { refuseLostLogs, settleFounding } from "./founding.ts";
import { MemberKeeper } from "./memberKeeper.ts";
import { PodRegistry } from "./podRegistry.ts";
import { readScaling } from "./scalingSettings.ts";
import { StatefulSet } from "./statefulSet.ts";
import { TroubleNote } from "./troubleNote.ts";

/**
 * Starts a server whose ensemble membership tracks a desired size. Rejects with the same errors as a regular
 * startup.
 */
export async function runServer(
  loaded: ServerConfig,
  hooks: RunHooks,
  reloadConfig: () => Promise<ServerConfig>,
): Promise<Pick<Server, "stop" | "closed">> {
  const config = await prepareVolumes(loaded, reloadConfig, process.env, hooks.log);
  const scaling = readScaling(config, process.env);
  if (scaling.source instanceof StatefulSet)
    setMemberRegistry(new PodRegistry(scaling.source, scaling.serverOf));
  refuseLostLogs(config.disk);
  const patienceMs = scaling.ensemble.initLimit * config.sessions.tickTimeMs;
  const note = new TroubleNote(config.disk.dataDir, hooks.log, patienceMs);
  const ensemble = await settleFounding(config, scaling, hooks.log, note);
  const server = await runMember({ ...config, ensemble, disk: { ...config.disk, joinsEmpty: true } }, hooks);
  const { context } = server;
  const { peer } = context.machines;
  if (peer === null) throw new Error("a member of an ensemble has started alone");
  const keeper = new MemberKeeper(context, peer, scaling, note);
  keeper
    .run()
    .catch((error: unknown) =>
      context.log.error({ err: error }, "the members no longer follow the number of servers"),
    );
  const stop = async (): Promise<void> => {
    try {
      await keeper.leave();
    } finally {
      await server.stop();
    }
  };
  return { closed: server.closed, stop };
}
