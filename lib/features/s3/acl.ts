/**
 * Access control lists (ACLs): who may read a bucket or an object. A ring knows two: everybody may read it, or only
 * clients with the secret or a key. Clients ask for one of them in three ways:
 *
 * - by name, in `x-amz-acl`: `private` or `public-read`;
 * - by grants in header fields: `x-amz-grant-read: uri="http://acs.amazonaws.com/groups/global/AllUsers"`;
 * - by grants in XML, in the body.
 *
 * Everything else is refused. The owner may do everything in any case, so grants to the owner change nothing.
 */
import type { Acl } from "../../protocol/records/facts.ts";
import { childElements, readXml, textIn, type XmlElement } from "../../runtime/xml.ts";
import type { Reply } from "../../web/http/reply.ts";
import type { WebRequest } from "../../web/http/request.ts";
import { owner, ownerId } from "./buckets.ts";
import { S3Error } from "./s3_error.ts";
import { writeLeaf, writeParent, xmlReply } from "./xml.ts";

/** The most elements and attributes in an ACL. Amazon allows 100 grants, each with up to eight. */
const nodesMax = 1000;

/** The group of all clients, also those without a key. */
const everybody = "http://acs.amazonaws.com/groups/global/AllUsers";

/** The predefined ACLs that a ring supports. In a ring, objects belong to the owner of their bucket. */
const cannedAcls: ReadonlyMap<string, Acl> = new Map([
  ["private", "private"],
  ["bucket-owner-read", "private"],
  ["bucket-owner-full-control", "private"],
  ["public-read", "public-read"],
]);

const grantPrefix = "x-amz-grant-";

/** A permission for a client, or for a group of clients. */
interface Grant {
  /** An ID, the address of a group, or an email address. */
  readonly grantee: string;
  /** `READ`, `WRITE`, `READ_ACP`, `WRITE_ACP` or `FULL_CONTROL`. */
  readonly permission: string;
}

/**
 * The ACL in the header of a request; `undefined` if there is none.
 *
 * @throws {S3Error} If a ring does not support it.
 */
export function aclIn(headers: WebRequest["headers"]): Acl | undefined {
  const canned = headers["x-amz-acl"]?.toString();
  const grants = Object.entries(headers).filter(([name]) => name.startsWith(grantPrefix)).flatMap((
    [name, value = ""],
  ) => grantsIn(name, value.toString()));
  if (canned === undefined) return grants.length === 0 ? undefined : aclOfGrants(grants);
  if (grants.length > 0) {
    throw new S3Error("InvalidRequest", `Send x-amz-acl or ${grantPrefix}*, and not both`);
  }
  const acl = cannedAcls.get(canned);
  if (acl === undefined) throw unsupported(`not ${canned}`);
  return acl;
}

/**
 * The ACL in a request that only sets it: in its header, or as XML in its body.
 *
 * @throws {S3Error} If there is none, or a ring does not support it.
 */
export function newAclIn(headers: WebRequest["headers"], text: string): Acl {
  const acl = aclIn(headers);
  if (acl !== undefined && text === "") return acl;
  if (acl !== undefined || text === "") {
    const message = "Send an ACL in the header, or as XML in the body, and not both";
    throw new S3Error("MalformedACLError", message);
  }
  const root = readXml(text, { nodesMax });
  const list = childOf(root, "AccessControlList");
  if (root.name !== "AccessControlPolicy" || list === undefined) {
    throw new S3Error("MalformedACLError", "The XML has no AccessControlList");
  }
  return aclOfGrants(
    childElements(list).map((grant) => {
      const grantee = childOf(grant, "Grantee");
      const [name] = grantee === undefined
        ? []
        : ["ID", "URI", "EmailAddress"].flatMap((kind) => childOf(grantee, kind) ?? []);
      const permission = childOf(grant, "Permission");
      if (name === undefined || permission === undefined) {
        throw new S3Error("MalformedACLError", "A Grant needs a Grantee and a Permission");
      }
      return { grantee: textIn(name).trim(), permission: textIn(permission).trim() };
    }),
  );
}

/** The reply with the ACL of a bucket or an object. */
export function replyAcl(acl: Acl): Reply {
  const grant = (type: string, grantee: string, permission: string) =>
    '<Grant><Grantee xmlns:xsi="http://www.w3.org/2001/XMLSchema-instance" ' +
    `xsi:type="${type}">${grantee}</Grantee>${writeLeaf("Permission", permission)}</Grant>`;
  const grants = [
    ...acl === "public-read" ? [grant("Group", writeLeaf("URI", everybody), "READ")] : [],
    grant("CanonicalUser", owner, "FULL_CONTROL"),
  ];
  return xmlReply("AccessControlPolicy", writeParent("Owner", owner), writeParent("AccessControlList", ...grants));
}

/** The grants in a header field, such as `x-amz-grant-read: id="a", uri="b"`. */
function grantsIn(field: string, value: string): readonly Grant[] {
  const permission = field.slice(grantPrefix.length).toUpperCase().replaceAll("-", "_");
  return value.split(",").map((part) => {
    const [, grantee] = /^\s*(?:id|uri|emailAddress)\s*=\s*"?([^"]+?)"?\s*$/i.exec(part) ?? [];
    if (grantee !== undefined) return { grantee, permission };
    throw new S3Error("InvalidArgument", `${field} must be a list of id="…" or uri="…"`);
  });
}

function aclOfGrants(grants: readonly Grant[]): Acl {
  const others = grants.filter(({ grantee }) => grantee !== ownerId);
  const wrong = others.find(({ grantee, permission }) => grantee !== everybody || permission !== "READ");
  if (wrong !== undefined) throw unsupported(`not ${wrong.permission} for ${wrong.grantee}`);
  return others.length > 0 ? "public-read" : "private";
}

function unsupported(what: string): S3Error {
  const message = `A ring has the ACLs private and public-read (READ for ${everybody}), ${what}`;
  return new S3Error("AccessControlListNotSupported", message);
}

function childOf(element: XmlElement, name: string): XmlElement | undefined {
  return childElements(element).find((child) => child.name === name);
}
