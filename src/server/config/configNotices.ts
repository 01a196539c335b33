import { Notice } from "../../core/zabraError.ts";

/** Collects the notices from one configuration load, deduplicated by text. */
export class ConfigNotices {
  readonly #noticeByText = new Map<string, Notice>();

  info(reason: string, advice = ""): void {
    this.add(new Notice("info", reason, advice));
  }

  warn(reason: string, advice = ""): void {
    this.add(new Notice("warn", reason, advice));
  }

  error(reason: string, advice = ""): void {
    this.add(new Notice("error", reason, advice));
  }

  all(): readonly Notice[] {
    return [...this.#noticeByText.values()];
  }

  add(notice: Notice): void {
    if (!this.#noticeByText.has(notice.text)) this.#noticeByText.set(notice.text, notice);
  }
}
