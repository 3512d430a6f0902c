// The wrapper's part in a plain object, which keeps the storage from before its class was wrapped.
//
// It answers the requests of ../group/common/plain.ts, and changes the class's data only if it is
// told to erase it, or if its group moves out. An alarm that comes due is set again, for the import
// or for a rollback, until a group has taken it over.

import { reason } from "../error";
import { GroupError, toResponse } from "../group/common/errors";
import {
  type Contents,
  changedError,
  isEmpty,
  type PlainOp,
  type Step,
} from "../group/common/plain";
import type { ObjectState } from "../group/common/runtime";
import type * as hooks from "../group/machine/effects";
import { Facts } from "../group/machine/facts";
import { findBuild } from "./builds";
import { fingerprintOf } from "./fingerprint";
import type { Sqlite } from "./sql";
import { listData, type Returned, type Storage, Survey } from "./survey";

/** A kept alarm rings again after this share of the time that it has waited, within the bounds. */
const DELAY_SHARE = 0.25;
const MIN_DELAY_MS = 5000;
const MAX_DELAY_MS = 3_600_000;

async function act(survey: Survey, op: Step, asker: string, build: string): Promise<Contents> {
  const { wasSource, movedOut } = survey;
  // A later Worker version may have wrapped the class again, and then begins a new move in.
  const contents = { ...survey.contents, wasSource, isMovedOut: movedOut?.build === build };
  const isFree = contents.owner === undefined;
  const isOwn = contents.owner === asker;
  const isForeign = !isFree && !isOwn;
  const handOver = () => {
    survey.handOver(asker);
    return { ...contents, owner: asker };
  };

  switch (op) {
    case "contents":
      return contents;
    case "start":
      if (contents.isMovedOut) return contents;
      // The record may be that of an earlier group, whose end the object has missed.
      if (isEmpty(contents) && (isFree || (isOwn && survey.hasChanged))) return handOver();
      return contents;
    case "imported":
      return isForeign ? contents : handOver();
    case "claim":
      // The object has the only copy of another group's data.
      if (movedOut?.cluster && movedOut.build) return { ...contents, hasChanged: true };
      // Package 0.14 let a name and its ID have a group each, and both must keep working.
      return isFree ? handOver() : { ...contents, hasChanged: isOwn && survey.hasChanged };
    case "compare":
      // Another group can have taken the object only after deleteAll() has removed the record.
      return { ...contents, hasChanged: isForeign || survey.hasChanged };
    case "erase":
      await survey.erase(asker);
      return { hasKeys: false, hasTables: false, alarm: null, owner: asker };
    case "close":
      if (isOwn) await survey.release();
      survey.close(build);
      return contents;
    case "release":
      if (isOwn) await survey.release();
      return contents;
  }
}

export class PlainPast implements hooks.PlainPast {
  constructor(
    private ctx: ObjectState,
    private env: object,
    private sqlite: Sqlite | undefined,
  ) {}

  private get storage(): Storage {
    return this.ctx.storage as Storage;
  }

  async hasData(): Promise<boolean> {
    const { contents } = await Survey.of(this.storage);
    return !isEmpty(contents) || contents.owner !== undefined;
  }

  async isInUse(): Promise<boolean> {
    return (await Survey.of(this.storage)).isInUse;
  }

  async findAlarm(): Promise<number | null> {
    // This is the usual case, and must be cheap.
    if ((await this.storage.getAlarm()) === null) return null;
    return (await Survey.of(this.storage)).contents.alarm;
  }

  async answer(op: PlainOp, asker: string, state?: Returned): Promise<Response> {
    const survey = await Survey.of(this.storage);
    const headers = { Plain: "true" };
    try {
      return new Response(await this.serve(survey, op, asker, state), { headers });
    } catch (error) {
      if (error instanceof GroupError) return toResponse(error, headers);
      throw error;
    }
  }

  private async serve(survey: Survey, op: PlainOp, asker: string, state?: Returned) {
    if (op === "backup") return this.backUp(survey);
    if (op === "receive") return this.receive(survey, asker, state!);
    const contents = await act(survey, op, asker, findBuild(this.env));
    return JSON.stringify({ ...contents, hasSchema: Boolean(this.sqlite) && survey.hasSchema });
  }

  private backUp(survey: Survey): string {
    try {
      return survey.backUp(this.sqlite);
    } catch (error) {
      if (error instanceof GroupError) throw error;
      throw new GroupError(
        "refused",
        `the plain object cannot be imported: ${reason(error)}; ` +
          "if you need that data, roll back to the unwrapped class and change it there",
      );
    }
  }

  private async receive(survey: Survey, asker: string, state: Returned): Promise<string> {
    const { id } = this.ctx;
    // The unwrapped class may have written since the first attempt.
    if (survey.movedOut?.cluster === state.cluster) return "";
    if (survey.contents.owner !== asker || survey.hasChanged)
      throw changedError(id.name ?? String(id));

    try {
      await survey.receive(state, findBuild(this.env), this.sqlite);
      return "";
    } catch (error) {
      throw new GroupError(
        "refused",
        `the plain object cannot take the group's data: ${reason(error)}`,
      );
    }
  }

  ring(scheduledTime = Date.now()): void {
    const { id, storage } = this.ctx;
    const facts = new Facts(storage.sql);
    const successor = facts.get("successor");
    // If the data has changed since the import, another import may follow, and needs the alarm.
    const isTakenOver =
      successor?.alarm === scheduledTime &&
      successor.fingerprint === fingerprintOf(listData(this.storage));
    if (isTakenOver) {
      facts.set("missedAlarm", scheduledTime);
      return;
    }

    const kept = facts.get("keptAlarm");
    const isNew = kept?.setFor !== scheduledTime;
    const dueAt = isNew ? scheduledTime : kept.dueAt;
    const delayMs = Math.max(MIN_DELAY_MS, (Date.now() - dueAt) * DELAY_SHARE);
    const setFor = Math.round(Date.now() + Math.min(delayMs, MAX_DELAY_MS));
    storage.setAlarm(setFor);
    facts.set("keptAlarm", { dueAt, setFor });
    facts.delete("missedAlarm");

    if (isNew || delayMs >= MAX_DELAY_MS)
      console.warn(
        `synod: the alarm of the plain object ${id.name ?? id} is due, but its class is wrapped; call importPlainObject() on its group to run it, or deploy the unwrapped class`,
      );
  }
}
