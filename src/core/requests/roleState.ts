import type { CoreContext } from "./coreContext.ts";
import { SessionCloseLimiter } from "./limits/sessionCloseLimiter.ts";
import { ContainerCleaner } from "./maintenance/containerAndTtlCleaner.ts";
import type { CommitBarriers } from "./pipeline/commitBarriers.ts";
import { Committer } from "./pipeline/committer.ts";
import { LeaderWriteHandler } from "./pipeline/leaderWriteHandler.ts";
import { CxidGenerator, LearnerWriteHandler } from "./pipeline/learnerWriteHandler.ts";
import type { LocalSessionHandler } from "./pipeline/localSessionHandler.ts";
import type { ReadHandler } from "./pipeline/readHandler.ts";
import { ReadOnlyWriteHandler } from "./pipeline/readOnlyWriteHandler.ts";
import { SessionRevalidator, SessionValidator } from "./pipeline/sessionValidation.ts";
import { LinearizableReads, SyncTracker } from "./pipeline/syncAndLinearizableReads.ts";
import { WritePipeline } from "./pipeline/writePipeline.ts";
import type { LeaderRole, LearnerRole, StandaloneRole } from "./serverRole.ts";

/** The components of a server that depend on its role. */
export type RoleState = StandaloneState | LeaderState | LearnerState | ReadOnlyState;

/** The components of a server that orders writes and expires sessions. */
interface ProposerComponents {
  readonly committer: Committer;
  readonly writePath: WritePipeline;
  readonly writes: LeaderWriteHandler;
  readonly sessionValidator: SessionValidator;
  readonly containerCleaner: ContainerCleaner;
}

interface StandaloneState extends ProposerComponents {
  readonly kind: "alone";
}

export interface LeaderState extends ProposerComponents {
  readonly kind: "leader";
  readonly linearizableReads: LinearizableReads;
}

export interface LearnerState {
  readonly kind: "learner";
  readonly writePath: WritePipeline;
  readonly writes: LearnerWriteHandler;
  readonly revalidator: SessionRevalidator;
  readonly linearizableReads: LinearizableReads;
}

interface ReadOnlyState {
  readonly kind: "readOnly";
  readonly writePath: WritePipeline;
  readonly writes: ReadOnlyWriteHandler;
}

/** The components that every role has. */
interface RoleDeps {
  readonly server: CoreContext;
  readonly reads: ReadHandler;
  readonly commitBarriers: CommitBarriers;
  readonly localSessionHandler: LocalSessionHandler | null;
  readonly random: () => number;
  readonly disconnectSession: (sessionId: bigint, reason: string) => void;
}

export function createRoleState(deps: RoleDeps): RoleState {
  const { server, reads, commitBarriers } = deps;
  const { role } = server;
  if (role.kind === "alone" || role.kind === "leader") return createProposerState(role, deps);
  const committer = new Committer(server, commitBarriers, reads, new SessionCloseLimiter(), null);
  if (role.kind === "learner") return createLearnerState(role, committer, deps);
  const writePath = new WritePipeline(server, committer);
  return { kind: "readOnly", writePath, writes: new ReadOnlyWriteHandler(server) };
}

export function isProposer(state: RoleState): state is StandaloneState | LeaderState {
  return state.kind === "alone" || state.kind === "leader";
}

function createProposerState(role: StandaloneRole | LeaderRole, deps: RoleDeps): RoleState {
  const { server, reads, commitBarriers, localSessionHandler, disconnectSession } = deps;
  const sessionValidator: SessionValidator = new SessionValidator(
    server,
    commitBarriers,
    () => writePath.getOutstanding(),
    disconnectSession,
  );
  const closeLimiter = new SessionCloseLimiter();
  const committer = new Committer(server, commitBarriers, reads, closeLimiter, sessionValidator);
  const writePath = new WritePipeline(server, committer);
  const writes = new LeaderWriteHandler(
    server,
    reads,
    localSessionHandler,
    writePath,
    closeLimiter,
    sessionValidator,
  );
  const { tree, options, clock } = server;
  const containerCleaner = new ContainerCleaner(tree, options, clock, writes.deleteContainer.bind(writes));
  const components = { writePath, committer, writes, sessionValidator, containerCleaner };
  if (role.kind === "alone") return { kind: "alone", ...components };
  const linearizableReads = new LinearizableReads(server, reads, role.readBarrier);
  return { kind: "leader", ...components, linearizableReads };
}

function createLearnerState({ leader }: LearnerRole, committer: Committer, deps: RoleDeps): LearnerState {
  const { server, reads, localSessionHandler, random } = deps;
  const syncs: SyncTracker = new SyncTracker(leader, () => linearizableReads.onBarrierComplete());
  const linearizableReads = new LinearizableReads(server, reads, syncs);
  const cxids = new CxidGenerator(server.options.sessionServerId, random());
  return {
    kind: "learner",
    writePath: new WritePipeline(server, committer),
    writes: new LearnerWriteHandler(server, reads, localSessionHandler, leader, committer, syncs, cxids),
    revalidator: new SessionRevalidator(server, leader, syncs),
    linearizableReads,
  };
}
