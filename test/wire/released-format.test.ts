// Pins the released wire format, so that agents of two releases can share a swarm during an upgrade.

import assert from "node:assert/strict";
import { it } from "node:test";
import { frameSchema } from "../../node/wire/schema.ts";

/**
 * The released fields of each message as `number:type`, with `[]` for a repeated field. Add fields here when they are
 * released, and never change one. Remove one only when no agent that may join needs it, and reserve its number. Names are
 * not sent, so a message may be renamed here and in the schema.
 */
const RELEASED: Readonly<Record<string, string>> = {
  Frame: `1:bool 2:Member[] 3:Run[] 4:Report[] 5:Query 6:QueryResponse 7:bool 8:PeerStatus 9:Heartbeat[]
    10:Ballot[] 11:Suspicion[] 12:Echo 13:Commit[] 14:Chain 15:bool 16:Adoption[] 17:Forgotten[]`,
  PeerStatus: `1:string 2:double 3:uint32 4:uint64 5:double 6:fixed32 7:uint64 8:fixed32`,
  Heartbeat: `1:uint64 2:sint64 3:bytes 4:uint32[] 5:bytes 6:uint32[]`,
  Adoption: `1:uint64 2:bytes 3:uint32[] 4:uint64`,
  Ballot: `1:uint64 2:sint64 3:Change 4:bytes 5:uint32[] 6:bytes 7:uint32[]`,
  Suspicion: `1:uint64 2:uint32 3:uint32 4:uint64 5:uint32`,
  Echo: `1:double 2:double`,
  Commit: `1:uint64 2:sint64 3:Change 4:bytes 5:uint32[]`,
  Chain: `1:View 2:Commit[]`,
  View: `1:uint64 2:sint64 3:ViewMember[]`,
  ViewMember: `1:string 2:uint64 3:uint32 4:sint64`,
  Change: `1:sint64 2:uint32[] 3:ViewMember[] 4:Reweighed[]`,
  Reweighed: `1:uint32 2:uint32`,
  Member: `1:string 2:uint64 3:uint32 4:string 5:string 6:string[] 7:string 8:double 9:double 10:double
    11:uint64 12:bytes`,
  Run: `1:string 2:string 3:string 4:string 5:double 6:double 7:Control 8:string`,
  Control: `1:uint32 2:string 3:double 4:double 5:uint32 6:string 7:Scaling`,
  Scaling: `1:double 2:Factor[]`,
  Factor: `1:double 2:double`,
  Forgotten: `1:string 2:double`,
  Report: `1:uint32 2:string 3:string 4:uint32 5:double 6:bool 7:Scenario[] 12:Point[]`,
  Scenario: `1:uint64 2:uint64 3:uint64 4:uint64 5:uint64[] 6:Sketch 7:Sketch 8:Sketch[]`,
  Point: `1:uint32 2:uint64 3:uint64 4:uint64 5:uint64 6:Sketch 7:uint32 8:uint32 9:uint32 10:uint32`,
  Sketch: `1:uint32[] 2:uint64[] 3:double 4:double 5:double`,
  Query: `1:uint32 2:string 3:Have[] 4:Scope 5:uint32 6:double`,
  Have: `1:string 2:uint32`,
  Scope: `1:string 2:uint64 3:bytes 4:uint32[] 5:bytes 6:uint32[] 7:bytes 8:uint32[] 9:uint32`,
  QueryResponse: `1:uint32 2:bool 3:Part`,
  Part: `1:bytes 2:uint32[] 3:bytes 4:uint32[] 5:bytes 6:uint32[] 7:bytes 8:uint32[] 9:bool 10:Scenario[]
    15:Point[] 16:double`,
};

it("every released field keeps its number, type and repeatedness in proto/swarm.proto", () => {
  const { root } = frameSchema().type;
  const missing = Object.entries(RELEASED).flatMap(([message, released]) => {
    const { fieldsArray } = root.lookupType(`loadswarm.v1.${message}`);
    const current = new Set(fieldsArray.map(({ id, type, repeated }) => `${id}:${type}${repeated ? "[]" : ""}`));
    return released
      .split(/\s+/)
      .filter((field) => !current.has(field))
      .map((field) => `${message} ${field}`);
  });
  assert.deepEqual(missing, []);
});

it("the numbers of removed fields stay reserved", () => {
  const { root } = frameSchema().type;
  assert.deepEqual(root.lookupType("loadswarm.v1.Report").reserved, [[8, 11]]);
  assert.deepEqual(root.lookupType("loadswarm.v1.Part").reserved, [[11, 14]]);
  assert.deepEqual(root.lookupType("loadswarm.v1.Scenario").reserved, [[9, 9]]);
});
