import { OpCode } from "../../../protocol/opcodes.ts";
import type { ACL } from "../../../protocol/records/client.ts";
import { AccessControl } from "../../core/auth/accessControl.ts";
import type { AuthId } from "../../core/auth/authId.ts";
import type { AuthSettings } from "../../core/auth/authSettings.ts";
import { RequiredLogin } from "../../core/auth/requiredLogin.ts";
import { nodeHashFunctions } from "../../node/nodeHashFunctions.ts";
import type { AccessPolicy } from "./accessPolicy.ts";

function isSuperUser(ids: readonly AuthId[]): boolean {
  return ids.some(({ scheme }) => scheme === "super");
}

/** Checks ACLs on the observer, where they grant less than on a member. */
export class ObserverAccessControl extends AccessControl {
  readonly #policy: AccessPolicy;
  readonly #ensembleIds: readonly AuthId[];

  constructor(settings: AuthSettings, policy: AccessPolicy) {
    super(settings, nodeHashFunctions);
    this.#policy = policy;
    this.#ensembleIds = policy.ensembleCredentials.flatMap((credentials) => {
      const result = this.authenticate("digest", Buffer.from(credentials), {
        remoteAddress: "",
        authIds: [],
      });
      return result.ok ? result.add : [];
    });
  }

  /** Returns whether the policy grants any read access to a client with these identities. */
  isAdmitted(ids: readonly AuthId[]): boolean {
    if (!this.#policy.isRestricted || isSuperUser(ids)) return true;
    return this.#ensembleIds.some((known) =>
      ids.some(({ scheme, id }) => scheme === known.scheme && id === known.id),
    );
  }

  /** `ip:` entries grant nothing, because a member would see the client at a different address. */
  override allows(acl: readonly ACL[], perms: number, ids: readonly AuthId[]): boolean {
    const withoutAddress = ids.filter(({ scheme }) => scheme !== "ip");
    return this.isAdmitted(ids) && super.allows(acl, perms, withoutAddress);
  }

  /**
   * The ACL of `/` does not grant admin access on the observer, because the members may not run an
   * AdminServer at all.
   */
  override allowsByName(_acl: readonly ACL[], _perms: number, ids: readonly AuthId[]): boolean {
    return isSuperUser(ids);
  }
}

/** Closes the connections of clients that the policy does not admit, as `enforce.auth.enabled` does. */
export class ObserverRequiredLogin extends RequiredLogin {
  readonly #access: ObserverAccessControl;

  constructor(settings: AuthSettings, access: ObserverAccessControl) {
    super(settings, (scheme) => access.hasScheme(scheme));
    this.#access = access;
  }

  override refuses(opcode: number, ids: readonly AuthId[]): boolean {
    if (opcode === OpCode.auth || opcode === OpCode.sasl || isSuperUser(ids)) return false;
    return !this.#access.isAdmitted(ids) || super.refuses(opcode, ids);
  }
}
