import { expect } from "chai";
import { loadConfig } from "../../../../src/server/config/loadConfig.ts";
import type { ConfigInput } from "../../../../src/server/config/startArguments.ts";

describe("the console", () => {
  const isOn = (input: ConfigInput): boolean => {
    const memory = { ...input.overrides, memory: true };
    return loadConfig({ ...input, overrides: memory }).config.admin?.console === true;
  };

  it("is enabled by default only when zabra runs without a zoo.cfg and on loopback", () => {
    expect(isOn({})).to.equal(true);
    expect(isOn({ overrides: { port: "2200" } })).to.equal(true);
    expect(isOn({ overrides: { host: "0.0.0.0" } })).to.equal(false);
    expect(isOn({ defines: ["-Dzookeeper.admin.serverAddress=0.0.0.0"] })).to.equal(false);
    expect(isOn({ defines: ["-Dzookeeper.zabra.console=false"] })).to.equal(false);
    expect(isOn({ defines: ["-Dzookeeper.admin.enableServer=false"] })).to.equal(false);
    expect(isOn({ args: ["2181", "data"] })).to.equal(false);
  });

  it("is disabled in an embedded server unless the configuration enables it", () => {
    expect(isOn({ keys: {} })).to.equal(false);
    expect(loadConfig({ keys: {}, overrides: { memory: true } }).config.admin).to.equal(null);
    expect(isOn({ keys: { "zabra.console": "true" } })).to.equal(true);
  });

  it("falls back to another port only if no port is configured", () => {
    const mayMove = (keys: Record<string, string>): boolean | undefined =>
      loadConfig({ keys, overrides: { memory: true } }).config.admin?.mayMove;
    expect(mayMove({ "zabra.console": "true" })).to.equal(true);
    expect(mayMove({ "zabra.console": "true", "admin.serverPort": "8080" })).to.equal(false);
    expect(mayMove({ "admin.enableServer": "true" })).to.equal(false);
  });
});
