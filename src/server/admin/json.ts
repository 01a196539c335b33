import { javaDoubleText } from "../../core/stats/javaNumber.ts";
import type { Steps } from "../../core/steps.ts";
import { visibleText } from "../../core/visibleText.ts";
import type { ServerResponse } from "node:http";
import { inPieces } from "../fourLetter/textPieces.ts";
import { sendPieces } from "../net/sendPieces.ts";

/**
 * A JSON value in a response. Arrays and objects can be large, so their elements are generated lazily during
 * serialization.
 */
export type Json = null | boolean | number | bigint | string | JsonDouble | JsonArray | JsonObject;

/** A name-value pair in a JSON object. */
export type Field = readonly [name: string, value: Json];

/** A number that Java represents as a double. It is always serialized with a fractional part, even `.0`. */
export interface JsonDouble {
  readonly double: number;
}

export interface JsonArray {
  readonly elements: Steps<Json>;
}

export interface JsonObject {
  readonly fields: Steps<Field>;
}

/** Converts a plain object to a list of fields. Its values may be of any JSON type. */
export function fieldsOf(object: object): Field[] {
  return Object.entries(object).map(([name, value]: [string, unknown]) => [name, jsonOf(value)]);
}

function jsonOf(value: unknown): Json {
  if (Array.isArray(value)) return { elements: value.map(jsonOf) };
  if (typeof value === "object" && value !== null) return { fields: fieldsOf(value) };
  const isPlain = typeof value === "string" || typeof value === "number" || typeof value === "boolean";
  return isPlain || typeof value === "bigint" ? value : null;
}

/**
 * Serializes an object in the format of ZooKeeper's AdminServer: Jackson's pretty printer, with a space
 * before each colon. Bigints keep full precision. The caller concatenates the output; an empty string marks a
 * yield point (see `Lines`).
 */
export function jsonLines(fields: Steps<Field>): Generator<string> {
  return objectLines(fields, "");
}

function* objectLines(fields: Steps<Field>, indent: string): Generator<string> {
  const inner = `${indent}  `;
  let isEmpty = true;
  yield "{";
  for (const field of fields) {
    if (field === undefined) {
      yield "";
      continue;
    }
    const [name, value] = field;
    const head = `${isEmpty ? "" : ","}\n${inner}${visibleText(JSON.stringify(name))} : `;
    isEmpty = false;
    yield* valueLines(value, inner, head);
  }
  yield isEmpty ? " }" : `\n${indent}}`;
}

function* arrayLines(elements: Steps<Json>, indent: string): Generator<string> {
  let isEmpty = true;
  yield "[";
  for (const element of elements) {
    if (element === undefined) {
      yield "";
      continue;
    }
    yield* valueLines(element, indent, isEmpty ? " " : ", ");
    isEmpty = false;
  }
  yield " ]";
}

/** @param head Text to write before the value. */
function* valueLines(value: Json, indent: string, head: string): Generator<string> {
  if (typeof value !== "object" || value === null) {
    yield head + (typeof value === "bigint" ? value.toString() : visibleText(JSON.stringify(value)));
  } else if ("double" in value) {
    yield head + doubleText(value.double);
  } else {
    yield head;
    yield* "fields" in value ? objectLines(value.fields, indent) : arrayLines(value.elements, indent);
  }
}

/** JSON cannot represent NaN or infinity, so Jackson writes them as strings. */
function doubleText(value: number): string {
  const text = javaDoubleText(value);
  return Number.isFinite(value) ? text : `"${text}"`;
}

/**
 * Streams the fields as a JSON object, in chunks. Rejects if generating a field throws. The connection
 * timeout limits how long a slow client can take.
 */
export function sendJson(response: ServerResponse, fields: Steps<Field>): Promise<void> {
  response.setHeader("Content-Type", "application/json");
  // The response may contain client-supplied text, which a browser must not interpret as HTML.
  response.setHeader("X-Content-Type-Options", "nosniff");
  response.setHeader("Cache-Control", "no-store");
  return new Promise((resolve, reject) => {
    let last: string | null = null;
    function* pieces(): Generator<string, string> {
      try {
        last = yield* inPieces(jsonLines(fields));
      } catch (error) {
        reject(error);
      } finally {
        resolve();
      }
      return "";
    }
    // A short response is written with a single `end` call, so it gets a Content-Length header.
    sendPieces(response, pieces(), () => last !== null && response.end(last));
  });
}
