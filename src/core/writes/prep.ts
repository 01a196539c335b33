import { ErrorCode } from "../../../protocol/errors.ts";
import { JuteError } from "../../../protocol/jute/juteError.ts";
import type { JuteReader } from "../../../protocol/jute/reader.ts";
import { OpCode } from "../../../protocol/opcodes.ts";
import {
  CreateRequest,
  CreateSessionRequest,
  CreateTTLRequest,
  DeleteContainerRequest,
  DeleteRequest,
  ReconfigRequest,
  SetACLRequest,
  SetDataRequest,
} from "../../../protocol/records/client.ts";
import { prepareCloseSession } from "./closeSession.ts";
import { prepareCreate } from "./create.ts";
import { prepareDelete, prepareDeleteContainer } from "./delete.ts";
import { holdPart, keepPart } from "../copyBytes.ts";
import { prepareMulti, readMultiOps } from "./multi.ts";
import { prepareSetAcl } from "./setAcl.ts";
import { prepareSetData } from "./setData.ts";
import { errorOp, type TxnOp } from "./txnOp.ts";
import { prepareReconfig } from "./reconfig.ts";
import { PrepContext, type PrepResult, type Submission } from "./prepContext.ts";

/**
 * The first stage of write processing on the leader. Validates the request against the tree with all earlier
 * proposals applied, converts it to a transaction, and assigns a zxid. A rejected write becomes an error
 * transaction, which also consumes a zxid (spec/client.md#zxid-use).
 */
export class Prep extends PrepContext {
  /**
   * Converts a request to a transaction and sets `lastZxid` to its zxid. If a single-operation write cannot
   * be decoded, returns null without consuming a zxid, and the client receives MARSHALLINGERROR.
   */
  prepare(submission: Submission, reader: JuteReader): TxnOp | null {
    // The transaction references the data and outlives the frame, so the reader must retain or copy the data.
    reader.keeper = submission.isLasting ? holdPart : keepPart;
    try {
      const prepared = this.#prepareBody(submission, reader);
      return typeof prepared === "number" ? errorOp(prepared) : prepared;
    } catch (error) {
      if (error instanceof JuteError) return null;
      throw error;
    } finally {
      reader.keeper = null;
    }
  }

  #take(submission: Submission): Submission {
    submission.zxid = this.lastZxid += 1n;
    return submission;
  }

  #prepareBody(submission: Submission, reader: JuteReader): PrepResult {
    // DIFFERS: ZooKeeper validates some arguments first. ZooKeeper learners can mistake this transaction for
    // the result of a newer write with the same xid, and only SESSIONMOVED makes them disconnect the client.
    if (submission.sessionError === ErrorCode.SESSIONMOVED) {
      this.#take(submission);
      return ErrorCode.SESSIONMOVED;
    }
    switch (submission.type) {
      case OpCode.create:
      case OpCode.create2:
      case OpCode.createContainer: {
        const create = CreateRequest.read(reader);
        return prepareCreate(this, this.#take(submission), submission.type, create, -1n);
      }
      case OpCode.createTTL: {
        const create = CreateTTLRequest.read(reader);
        return prepareCreate(this, this.#take(submission), submission.type, create, create.ttl);
      }
      case OpCode.delete: {
        const deletion = DeleteRequest.read(reader);
        return prepareDelete(this, this.#take(submission), deletion);
      }
      case OpCode.deleteContainer: {
        const { path } = DeleteContainerRequest.read(reader);
        // As in ZooKeeper, reject a null path before assigning a zxid. Other writes reject it afterward.
        if (path === null)
          throw new JuteError("VALUE", reader.position, "null", "DeleteContainerRequest.path");
        return prepareDeleteContainer(this, this.#take(submission), path, submission.fromClient);
      }
      case OpCode.setData: {
        const change = SetDataRequest.read(reader);
        return prepareSetData(this, this.#take(submission), change);
      }
      case OpCode.setACL: {
        const change = SetACLRequest.read(reader);
        return prepareSetAcl(this, this.#take(submission), change);
      }
      case OpCode.multi: {
        const ops = readMultiOps(reader);
        return prepareMulti(this, this.#take(submission), ops);
      }
      case OpCode.reconfig: {
        const reconfig = ReconfigRequest.read(reader);
        return prepareReconfig(this, this.#take(submission), reconfig);
      }
      case OpCode.createSession: {
        // The zxid is assigned before the body is decoded, so an invalid body also consumes a zxid.
        this.#take(submission);
        // Clients can also send createSession. If it followed the client's own closeSession, it would create
        // a session that never expires.
        if (submission.sessionError !== 0) return submission.sessionError as ErrorCode;
        if (reader.remaining < 4) return ErrorCode.MARSHALLINGERROR;
        return { type: OpCode.createSession, record: CreateSessionRequest.read(reader) };
      }
      case OpCode.closeSession:
        return prepareCloseSession(this, this.#take(submission));
      default:
        return ErrorCode.UNIMPLEMENTED;
    }
  }
}
