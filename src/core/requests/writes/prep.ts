import { ErrorCode } from "../../../../protocol/errorCodes.ts";
import { JuteError } from "../../../../protocol/jute/juteError.ts";
import type { JuteReader } from "../../../../protocol/jute/reader.ts";
import { OpCode } from "../../../../protocol/opcodes.ts";
import {
  CreateRequest,
  CreateSessionRequest,
  CreateTTLRequest,
  DeleteContainerRequest,
  DeleteRequest,
  ReconfigRequest,
  SetACLRequest,
  SetDataRequest,
} from "../../../../protocol/records/client.ts";
import { retainRange } from "../../../util/slabAllocator.ts";
import { PrepContext, type PrepResult, type Submission } from "./prepContext.ts";
import { prepareCloseSession } from "./prepareCloseSession.ts";
import { prepareMulti, readMultiOps } from "./prepareMulti.ts";
import { prepareReconfig } from "./prepareReconfig.ts";
import {
  prepareCreate,
  prepareDelete,
  prepareDeleteContainer,
  prepareSetAcl,
  prepareSetData,
} from "./prepareZnodeOps.ts";
import { createErrorOp, type TxnOp } from "./txnOp.ts";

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
    // The transaction references the data and outlives the frame.
    reader.keeper = retainRange;
    try {
      const result = this.#prepareBody(submission, reader);
      return typeof result === "number" ? createErrorOp(result) : result;
    } catch (error) {
      if (error instanceof JuteError) return null;
      throw error;
    } finally {
      reader.keeper = null;
    }
  }

  #assignZxid(submission: Submission): Submission {
    submission.zxid = this.lastZxid += 1n;
    return submission;
  }

  #prepareBody(submission: Submission, reader: JuteReader): PrepResult {
    // DIFFERS: check for a moved session first, whereas ZooKeeper validates some arguments first. A ZooKeeper
    // learner can mistake this transaction for the result of a newer write with the same xid. Only
    // SESSIONMOVED makes it disconnect the client instead of sending a wrong reply.
    if (submission.sessionError === ErrorCode.SESSIONMOVED) {
      this.#assignZxid(submission);
      return ErrorCode.SESSIONMOVED;
    }
    switch (submission.type) {
      case OpCode.create:
      case OpCode.create2:
      case OpCode.createContainer: {
        const request = CreateRequest.read(reader);
        return prepareCreate(this, this.#assignZxid(submission), submission.type, request, -1n);
      }
      case OpCode.createTTL: {
        const request = CreateTTLRequest.read(reader);
        return prepareCreate(this, this.#assignZxid(submission), submission.type, request, request.ttl);
      }
      case OpCode.delete: {
        const request = DeleteRequest.read(reader);
        return prepareDelete(this, this.#assignZxid(submission), request);
      }
      case OpCode.deleteContainer: {
        const { path } = DeleteContainerRequest.read(reader);
        // As in ZooKeeper, reject a null path before assigning a zxid. For other write types, a null path
        // consumes a zxid.
        if (path === null)
          throw new JuteError("VALUE", reader.position, "null", "DeleteContainerRequest.path");
        return prepareDeleteContainer(this, this.#assignZxid(submission), path, submission.isFromClient);
      }
      case OpCode.setData: {
        const request = SetDataRequest.read(reader);
        return prepareSetData(this, this.#assignZxid(submission), request);
      }
      case OpCode.setACL: {
        const request = SetACLRequest.read(reader);
        return prepareSetAcl(this, this.#assignZxid(submission), request);
      }
      case OpCode.multi: {
        const ops = readMultiOps(reader);
        return prepareMulti(this, this.#assignZxid(submission), ops);
      }
      case OpCode.reconfig: {
        const request = ReconfigRequest.read(reader);
        return prepareReconfig(this, this.#assignZxid(submission), request);
      }
      case OpCode.createSession: {
        // The zxid is assigned before the body is decoded, so an invalid body also consumes a zxid.
        this.#assignZxid(submission);
        // Clients can also send createSession. Check the session first, because a createSession after the
        // client's own closeSession would create a session that never expires.
        if (submission.sessionError !== 0) return submission.sessionError as ErrorCode;
        if (reader.remaining < 4) return ErrorCode.MARSHALLINGERROR;
        return { type: OpCode.createSession, record: CreateSessionRequest.read(reader) };
      }
      case OpCode.closeSession:
        return prepareCloseSession(this, this.#assignZxid(submission));
      default:
        return ErrorCode.UNIMPLEMENTED;
    }
  }
}
