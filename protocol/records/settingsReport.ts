// The settings report, a Zabra extension with which `zabra doctor` compares the members of an ensemble. Like
// the size scan, it is a getData of a path that cannot exist, so other servers reply with NONODE. The data in
// the reply is the report as JSON.

export const settingsReportPath = "zabra:settings";

/** Effective values by setting name. A setting that does not apply to the server is omitted. */
export type ReportedSettings = Readonly<Record<string, string>>;

export interface SettingsReport {
  readonly security: ReportedSettings;
  readonly limits: ReportedSettings;
}
