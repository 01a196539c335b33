import { expect } from "chai";
import { OpCode } from "../../../../../protocol/opcodes.ts";
import {
  RequestThrottle,
  ThrottleDecision,
  type ThrottledRequest,
} from "../../../../../src/core/requests/limits/requestThrottle.ts";
import type { RequestThrottleOptions } from "../../../../../src/core/requests/serverOptions.ts";
import { defaultRequestThrottleOptions } from "../../../../harness/defaultOptions.ts";

const { SUBMIT, SUBMIT_THROTTLED, STALL, DROP, DROP_STALE } = ThrottleDecision;

describe("RequestThrottle", () => {
  const healthyConnection = { stale: false, invalid: false, sessionTimeoutMs: 4000 };
  const closedConnection = { ...healthyConnection, stale: true };
  const invalidConnection = { ...healthyConnection, invalid: true };

  function decide(
    settings: Partial<RequestThrottleOptions>,
    request: Partial<ThrottledRequest>,
    inProcess = 0,
    nowMs = 0,
  ): ThrottleDecision {
    const fullRequest = {
      type: OpCode.getData,
      createTimeMs: 0,
      queueTimeMs: 0,
      connection: healthyConnection,
      ...request,
    };
    return new RequestThrottle({ ...defaultRequestThrottleOptions, ...settings }).decide(
      fullRequest,
      inProcess,
      nowMs,
    );
  }

  it("submits every request, including stale requests, if maxRequests is 0", () => {
    expect(decide({}, {}, 1e6, 1e9)).to.equal(SUBMIT);
    expect(decide({}, { connection: closedConnection })).to.equal(SUBMIT);
    expect(decide({}, { connection: null })).to.equal(SUBMIT);
  });

  it("drops every request from a connection that was marked invalid", () => {
    expect(decide({}, { connection: invalidConnection })).to.equal(DROP);
    expect(decide({ maxRequests: 1 }, { connection: invalidConnection }, 5)).to.equal(DROP);
    expect(decide({}, { connection: invalidConnection, type: OpCode.closeSession })).to.equal(DROP);
  });

  it("stalls requests only once maxRequests is reached", () => {
    expect(decide({ maxRequests: 3 }, {}, 2)).to.equal(SUBMIT);
    expect(decide({ maxRequests: 3 }, {}, 3)).to.equal(STALL);
    expect(decide({ maxRequests: 3 }, { connection: null }, 4)).to.equal(STALL);
  });

  it("drops stale requests other than closeSession instead of stalling them", () => {
    expect(decide({ maxRequests: 3 }, { connection: closedConnection }, 9)).to.equal(DROP_STALE);
    expect(decide({ maxRequests: 3 }, { connection: closedConnection }, 0)).to.equal(DROP_STALE);
    expect(decide({ maxRequests: 3, dropStale: false }, { connection: closedConnection }, 9)).to.equal(STALL);
    expect(
      decide({ maxRequests: 3, staleConnectionCheck: false }, { connection: closedConnection }, 0),
    ).to.equal(SUBMIT);
    expect(
      decide({ maxRequests: 3 }, { connection: closedConnection, type: OpCode.closeSession }, 0),
    ).to.equal(SUBMIT);
  });

  it("treats requests older than the session timeout as stale if staleLatencyCheck is enabled", () => {
    const settings = { maxRequests: 3, staleLatencyCheck: true };
    expect(decide(settings, { createTimeMs: 1000 }, 0, 5000)).to.equal(SUBMIT);
    expect(decide(settings, { createTimeMs: 1000 }, 0, 5001)).to.equal(DROP_STALE);
    expect(decide({ maxRequests: 3 }, { createTimeMs: 1000 }, 0, 5001)).to.equal(SUBMIT);
    expect(decide(settings, { connection: null }, 0, 1e9)).to.equal(SUBMIT);
  });

  it("throttles requests that exceed throttled_op_wait_time, except ping, createSession and closeSession", () => {
    const settings = { throttledOpWaitTimeMs: 50 };
    expect(decide(settings, { queueTimeMs: 100 }, 0, 150)).to.equal(SUBMIT);
    expect(decide(settings, { queueTimeMs: 100 }, 0, 151)).to.equal(SUBMIT_THROTTLED);
    for (const type of [OpCode.ping, OpCode.createSession, OpCode.closeSession]) {
      expect(decide(settings, { type }, 0, 1000)).to.equal(SUBMIT);
    }
    expect(decide({}, {}, 0, 1e9)).to.equal(SUBMIT);
  });

  it("detects stale requests in isStale() even if maxRequests is 0", () => {
    const throttle = new RequestThrottle(defaultRequestThrottleOptions);
    const request = { type: OpCode.create, createTimeMs: 0, queueTimeMs: 0 };
    expect(throttle.isStale({ ...request, connection: closedConnection }, 0)).to.equal(true);
    expect(throttle.isStale({ ...request, connection: invalidConnection }, 0)).to.equal(true);
    expect(throttle.isStale({ ...request, connection: healthyConnection }, 1e9)).to.equal(false);
  });
});
