//! The roles that a statement names, and their replacement at a site whose roles are others.
//!
//! Unsafe: parse nodes.

use crate::error::Result;
use crate::pg::boundary::try_pg;
use crate::pg::executor::elements;
use crate::pg::parser::{Statement, Target, relation, text};
use pgrx::pg_sys::NodeTag::*;
use pgrx::pg_sys::ObjectType::*;
use pgrx::pg_sys::{self, AlterTableType, Oid, RoleSpec};

// An unguarded binding, so that `try_pg` receives the complete error.
unsafe extern "C-unwind" {
    fn get_object_address(
        kind: pg_sys::ObjectType::Type,
        object: *mut pg_sys::Node,
        relation: *mut pg_sys::Relation,
        lock: pg_sys::LOCKMODE,
        missing_ok: bool,
    ) -> pg_sys::ObjectAddress;
}

/// A REVOKE on named objects.
pub struct Revocation {
    /// Tables, functions or schemas.
    pub objects: Vec<Oid>,
    /// The roles, and "public" for PUBLIC.
    pub grantees: Vec<String>,
    /// The privileges in lower case; none for all.
    pub privileges: Vec<String>,
}

impl Statement {
    /// Takes the roles that do not exist out of a GRANT or a REVOKE, and returns their names. A policy keeps them if it
    /// has no other, since none would mean all.
    pub fn remove_missing_grantees(self) -> Vec<String> {
        let Some(list) = self.grantees().filter(|_| !self.is_policy_of_missing_roles()) else { return Vec::new() };
        // SAFETY: a list of roles.
        unsafe {
            let missing = Vec::from_iter(elements(*list).filter(|role| is_missing(role.cast())));
            missing.iter().for_each(|role| *list = pg_sys::list_delete_ptr(*list, *role));
            missing.into_iter().filter_map(|role| name(role.cast())).collect()
        }
    }

    /// Returns true if a statement creates or alters a policy, and none of its roles exists.
    pub fn is_policy_of_missing_roles(self) -> bool {
        // SAFETY: a list of roles.
        let are_missing = |list: *mut *mut pg_sys::List| unsafe {
            !(*list).is_null() && elements(*list).all(|role| is_missing(role.cast()))
        };
        matches!(self.kind(), T_CreatePolicyStmt | T_AlterPolicyStmt) && self.grantees().is_some_and(are_missing)
    }

    /// Returns the table and the name of the policy that a statement gives other roles.
    pub fn altered_policy(self) -> Result<Option<(Oid, String)>> {
        // SAFETY: the node is read as what its tag says.
        unsafe {
            let node = (self.kind() == T_AlterPolicyStmt).then(|| self.node::<pg_sys::AlterPolicyStmt>());
            let Some(node) = node.filter(|node| !node.roles.is_null()) else { return Ok(None) };
            Ok(relation(node.table)?.map(|table| (table, text(node.policy_name))))
        }
    }

    /// Returns true if a statement adds to the default privileges of the current role.
    pub fn grants_own_defaults(self) -> bool {
        self.kind() == T_AlterDefaultPrivilegesStmt && !self.revokes() && self.roles_of_defaults().is_empty()
    }

    fn roles_of_defaults(self) -> Vec<*mut RoleSpec> {
        // SAFETY: the caller has looked at the tag.
        unsafe {
            let options = elements(self.node::<pg_sys::AlterDefaultPrivilegesStmt>().options);
            let lists =
                options.map(|option| &*option.cast::<pg_sys::DefElem>()).filter(|it| text(it.defname) == "roles");
            lists.flat_map(|option| elements(option.arg.cast())).map(<*mut _>::cast).collect()
        }
    }

    /// Lets the current role stand for others: as a grantee for `owners`, and as an owner of objects if `is_trusted`.
    pub fn replace_roles(self, owners: &[String], is_trusted: impl Fn(&str) -> bool) {
        // SAFETY: each node is read as what its tag says.
        unsafe {
            let replace = |role: *mut RoleSpec, is_replaced: &dyn Fn(&str) -> bool| {
                if name(role).is_some_and(|name| is_replaced(&name)) {
                    ((*role).roletype, (*role).rolename) =
                        (pg_sys::RoleSpecType::ROLESPEC_CURRENT_USER, core::ptr::null_mut());
                }
            };
            for role in self.grantees().into_iter().flat_map(|list| elements(*list)) {
                replace(role.cast(), &|name| owners.iter().any(|owner| owner == name));
            }
            let mut others = self.new_owners();
            match self.kind() {
                T_CreateSchemaStmt if !self.node::<pg_sys::CreateSchemaStmt>().schemaname.is_null() => {
                    others.push(self.node::<pg_sys::CreateSchemaStmt>().authrole);
                }
                T_AlterDefaultPrivilegesStmt => others.extend(self.roles_of_defaults()),
                _ => {}
            }
            others.into_iter().for_each(|role| replace(role, &is_trusted));
        }
    }

    /// Returns the role to which an OWNER TO gives a view or a function, which then runs with that role's rights.
    pub fn new_owner_of_code(self) -> Result<Option<String>> {
        // SAFETY: as above.
        unsafe {
            let is_code = match (self.kind(), &self.targets()?[..]) {
                (T_AlterOwnerStmt, _) => {
                    matches!(
                        self.node::<pg_sys::AlterOwnerStmt>().objectType,
                        OBJECT_FUNCTION | OBJECT_PROCEDURE | OBJECT_ROUTINE
                    )
                }
                (_, [Target::Relation(Some(relation))]) => {
                    matches!(pg_sys::get_rel_relkind(*relation) as u8, pg_sys::RELKIND_VIEW | pg_sys::RELKIND_MATVIEW)
                }
                _ => false,
            };
            Ok(self.new_owners().pop().filter(|_| is_code).and_then(|role| name(role)))
        }
    }

    /// Returns true for REVOKE, also of default privileges.
    pub fn revokes(self) -> bool {
        // SAFETY: the statement's node.
        self.grant().is_some_and(|grant| unsafe { !(*grant).is_grant })
    }

    /// Returns what a REVOKE is to take away from those of its objects that exist.
    pub fn revocation(self) -> Result<Option<Revocation>> {
        if self.kind() != T_GrantStmt || !self.revokes() {
            return Ok(None);
        }
        // SAFETY: as above. Objects are named by nodes of the kind that their type has.
        unsafe {
            let node = self.node::<pg_sys::GrantStmt>();
            let mut objects = Vec::new();
            for object in elements(node.objects).filter(|_| node.targtype == pg_sys::GrantTargetType::ACL_TARGET_OBJECT)
            {
                let (kind, mut opened) = (node.objtype, core::ptr::null_mut());
                let (opened, lock) = (&raw mut opened, pg_sys::AccessShareLock as i32);
                objects.extend(match kind {
                    OBJECT_TABLE | OBJECT_SEQUENCE => relation(object.cast())?,
                    OBJECT_SCHEMA | OBJECT_FUNCTION | OBJECT_PROCEDURE | OBJECT_ROUTINE => {
                        Some(try_pg(|| get_object_address(kind, object.cast(), opened, lock, true))?.objectId)
                    }
                    _ => None,
                });
            }
            let grantee = |role: *mut RoleSpec| match (*role).roletype {
                pg_sys::RoleSpecType::ROLESPEC_PUBLIC => Some("public".to_owned()),
                _ => name(role),
            };
            let privilege =
                |one: *mut pg_sys::AccessPriv| (!(*one).priv_name.is_null()).then(|| text((*one).priv_name));
            Ok((!node.grant_option).then(|| Revocation {
                objects,
                grantees: elements(node.grantees).filter_map(|role| grantee(role.cast())).collect(),
                privileges: elements(node.privileges).filter_map(|one| privilege(one.cast())).collect(),
            }))
        }
    }

    fn grant(self) -> Option<*mut pg_sys::GrantStmt> {
        match self.kind() {
            T_GrantStmt => Some(self.pointer()),
            // SAFETY: the node is read as what its tag says.
            T_AlterDefaultPrivilegesStmt => Some(unsafe { self.node::<pg_sys::AlterDefaultPrivilegesStmt>().action }),
            _ => None,
        }
    }

    fn grantees(self) -> Option<*mut *mut pg_sys::List> {
        // SAFETY: as above.
        unsafe {
            match self.kind() {
                T_CreatePolicyStmt => Some(&raw mut (*self.pointer::<pg_sys::CreatePolicyStmt>()).roles),
                T_AlterPolicyStmt => Some(&raw mut (*self.pointer::<pg_sys::AlterPolicyStmt>()).roles),
                _ => self.grant().map(|grant| &raw mut (*grant).grantees),
            }
        }
    }

    fn new_owners(self) -> Vec<*mut RoleSpec> {
        // SAFETY: as above.
        unsafe {
            if self.kind() == T_AlterOwnerStmt {
                return vec![self.node::<pg_sys::AlterOwnerStmt>().newowner];
            }
            let commands = self.commands().filter(|command| (**command).subtype == AlterTableType::AT_ChangeOwner);
            commands.map(|command| (*command).newowner).collect()
        }
    }
}

/// Returns None for PUBLIC, CURRENT_USER and the like.
unsafe fn name(role: *const RoleSpec) -> Option<String> {
    // SAFETY: the caller's node, or null.
    unsafe { role.as_ref().filter(|role| !role.rolename.is_null()).map(|role| text(role.rolename)) }
}

unsafe fn is_missing(role: *const RoleSpec) -> bool {
    // SAFETY: the caller's node.
    unsafe { !(*role).rolename.is_null() && pg_sys::get_role_oid((*role).rolename, true) == Oid::INVALID }
}
