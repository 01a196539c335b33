import { expect, test, vi } from "vitest";
import { startServer } from "zabra";
import { ErrorCode } from "zabra/protocol";
import { createTestCases } from "../testCases.cjs";

const timers = { useFakeTimers: () => vi.useFakeTimers(), useRealTimers: () => vi.useRealTimers() };
for (const [title, testCase] of Object.entries(createTestCases(startServer, timers))) test(title, testCase);
test("exports the protocol error codes", () => expect(ErrorCode.NONODE).toBe(-101));
