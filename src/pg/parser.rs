//! The statements of a text, and what each is about, by PostgreSQL's parser.
//!
//! Unsafe: parse nodes.

use crate::error::{Error, Result, state};
use crate::pg::boundary::try_pg;
use crate::pg::executor::elements;
use core::ffi::{CStr, c_char, c_void};
use pgrx::pg_sys::NodeTag::*;
use pgrx::pg_sys::ObjectType::*;
use pgrx::pg_sys::{self, AlterTableType, Oid};
use std::ffi::CString;

// Unguarded bindings, so that `try_pg` receives the complete error.
unsafe extern "C-unwind" {
    fn pg_parse_query(text: *const c_char) -> *mut pg_sys::List;
    fn LookupFuncWithArgs(kind: pg_sys::ObjectType::Type, name: *mut pg_sys::ObjectWithArgs, missing_ok: bool) -> Oid;
    fn RangeVarGetCreationNamespace(name: *const pg_sys::RangeVar) -> Oid;
    fn RangeVarGetRelidExtended(
        relation: *const pg_sys::RangeVar,
        lock: pg_sys::LOCKMODE,
        flags: u32,
        callback: pg_sys::RangeVarGetRelidCallback,
        callback_arg: *mut c_void,
    ) -> Oid;
}

/// A parsed statement. It is valid as long as the memory context in which it was parsed.
#[derive(Clone, Copy)]
pub struct Statement(*mut pg_sys::Node);

/// An object that a statement is about.
pub enum Target {
    /// A relation, or the one to which a column, a trigger or the like belongs. None if it does not exist.
    Relation(Option<Oid>),
    /// A relation that the statement creates.
    New {
        schema: String,
        name: String,
    },
    /// A function or procedure that exists, with its schema if the statement names that.
    Function(Oid, Option<String>),
    Extension(String),
    /// An object of the server, or of its connections to others.
    OfServer,
    /// Any other object, with its schema if the statement names that.
    Other(Option<String>),
}

/// Returns the statements of a script, each with its text.
pub fn split(script: &str) -> Result<Vec<(&str, Statement)>> {
    let text = CString::new(script).map_err(|_| Error::new(state::INVALID_TEXT, "the script contains a NUL byte"))?;
    // SAFETY: the parser returns a list of raw statements.
    unsafe {
        let all = elements(try_pg(|| pg_parse_query(text.as_ptr()))?).map(|raw| &*raw.cast::<pg_sys::RawStmt>());
        Ok(all.map(|raw| (cut(script, raw.stmt_location, raw.stmt_len), Statement(raw.stmt))).collect())
    }
}

/// Returns the part of a text that the parser has given as a statement's. A length of 0 means the rest.
pub fn cut(text: &str, location: i32, length: i32) -> &str {
    let rest = text.get(location.max(0) as usize..).unwrap_or_default();
    rest.get(..length as usize).filter(|_| length > 0).unwrap_or(rest).trim()
}

/// Returns the number of contexts that an error would name. Each function and each of its statements adds one.
pub fn call_depth() -> usize {
    // SAFETY: the entries belong to frames that are running.
    unsafe { core::iter::successors(pg_sys::error_context_stack.as_ref(), |entry| entry.previous.as_ref()).count() }
}

/// Returns true while the client's statement is a DO, unless that is running the script of an extension.
pub fn is_within_do() -> bool {
    // SAFETY: variables of this process.
    unsafe {
        !pg_sys::creating_extension
            && pg_sys::ActivePortal.as_ref().is_some_and(|portal| portal.commandTag == pg_sys::CommandTag::CMDTAG_DO)
    }
}

/// Returns true while the script of an extension is running.
pub fn is_within_extension() -> bool {
    // SAFETY: a variable of this process.
    unsafe { pg_sys::creating_extension }
}

/// Returns the relation of a name, if it exists. Takes no lock.
///
/// # Safety
/// `name` is a node of the parser's making, or null.
pub unsafe fn relation(name: *const pg_sys::RangeVar) -> Result<Option<Oid>> {
    if name.is_null() {
        return Ok(None);
    }
    const MISSING_OK: u32 = pg_sys::RVROption::RVR_MISSING_OK;
    let lock = pg_sys::NoLock as i32;
    // SAFETY: the statement's own node.
    let table = try_pg(|| unsafe { RangeVarGetRelidExtended(name, lock, MISSING_OK, None, core::ptr::null_mut()) })?;
    Ok((table != Oid::INVALID).then_some(table))
}

impl Statement {
    /// # Safety
    /// `node` is a statement of the parser's making.
    pub unsafe fn new(node: *mut pg_sys::Node) -> Statement {
        Statement(node)
    }

    /// Returns the words by which psql confirms the statement, such as "CREATE TABLE".
    pub fn tag(self) -> &'static str {
        // SAFETY: a statement; the names are constants.
        unsafe { CStr::from_ptr(pg_sys::GetCommandTagName(pg_sys::CreateCommandTag(self.0))) }.to_str().unwrap_or("")
    }

    pub fn is_ddl(self) -> bool {
        let tag = self.tag();
        ["CREATE ", "ALTER ", "DROP ", "COMMENT", "GRANT", "REVOKE", "SELECT INTO"]
            .iter()
            .any(|verb| tag.starts_with(verb))
    }

    /// Returns true for BEGIN, COMMIT, SAVEPOINT and the like.
    pub fn controls_transaction(self) -> bool {
        self.kind() == T_TransactionStmt
    }

    /// Returns true for a COPY from or to the client.
    pub fn needs_client(self) -> bool {
        // SAFETY: the node is read as what its tag says, here and below.
        self.kind() == T_CopyStmt && unsafe { self.node::<pg_sys::CopyStmt>() }.filename.is_null()
    }

    /// Returns true if the statement creates a table with the rows of a query.
    pub fn fills_table(self) -> bool {
        // SAFETY: as above.
        self.kind() == T_CreateTableAsStmt
            && unsafe {
                let node = self.node::<pg_sys::CreateTableAsStmt>();
                node.objtype == OBJECT_TABLE && !(*node.into).skipData
            }
    }

    pub fn only_changes_owner(self) -> bool {
        self.kind() == T_AlterOwnerStmt || self.has_only(|command| command.subtype == AlterTableType::AT_ChangeOwner)
    }

    pub fn only_restarts_sequence(self) -> bool {
        // SAFETY: as above; both have a list of options.
        unsafe {
            let is_restart = |option| is_restart(option);
            self.kind() == T_AlterSeqStmt && elements(self.node::<pg_sys::AlterSeqStmt>().options).all(is_restart)
                || self.has_only(|it| {
                    it.subtype == AlterTableType::AT_SetIdentity && elements(it.def.cast()).all(is_restart)
                })
        }
    }

    pub fn is_concurrent(self) -> bool {
        // SAFETY: a field of the node.
        self.concurrent_flag().is_some_and(|flag| unsafe { *flag })
    }

    /// Returns true for DETACH PARTITION with CONCURRENTLY or FINALIZE.
    pub fn detaches_concurrently(self) -> bool {
        self.kind() == T_AlterTableStmt && self.is_concurrent()
            || self.has_only(|command| command.subtype == AlterTableType::AT_DetachPartitionFinalize)
    }

    /// Removes the word CONCURRENTLY, so that the statement can run within a transaction.
    pub fn clear_concurrent(self) {
        // SAFETY: a field of the node.
        self.concurrent_flag().into_iter().for_each(|flag| unsafe { *flag = false });
    }

    /// Lets a statement do at a follower what it has done at the author, whose state was another: an object to drop may
    /// be missing, no detach is pending, and a sequence counts in the follower's own keys.
    pub fn fit_to_follower(self) {
        // SAFETY: as above.
        unsafe {
            match self.kind() {
                T_DropStmt => (*self.pointer::<pg_sys::DropStmt>()).missing_ok = true,
                T_AlterStatsStmt => (*self.pointer::<pg_sys::AlterStatsStmt>()).missing_ok = true,
                T_AlterSeqStmt if !self.only_restarts_sequence() => {
                    let options = &mut (*self.pointer::<pg_sys::AlterSeqStmt>()).options;
                    for restart in Vec::from_iter(elements(*options).filter(|option| is_restart(*option))) {
                        *options = pg_sys::list_delete_ptr(*options, restart);
                    }
                }
                _ => {}
            }
            for command in self.commands() {
                (*command).missing_ok |=
                    matches!((*command).subtype, AlterTableType::AT_DropColumn | AlterTableType::AT_DropConstraint);
                (*command).subtype = match (*command).subtype {
                    AlterTableType::AT_DetachPartitionFinalize => AlterTableType::AT_DetachPartition,
                    // Only a superuser may switch the triggers of foreign keys.
                    AlterTableType::AT_DisableTrigAll => AlterTableType::AT_DisableTrigUser,
                    AlterTableType::AT_EnableTrigAll => AlterTableType::AT_EnableTrigUser,
                    other => other,
                };
            }
        }
    }

    /// Takes NOT NULL from the columns that the statement adds, and returns their names.
    pub fn take_not_null(self) -> Vec<String> {
        let mut names = Vec::new();
        // SAFETY: as above. Such a command has a column, and that a list of constraints.
        unsafe {
            for command in self.commands().filter(|command| (**command).subtype == AlterTableType::AT_AddColumn) {
                let column = &mut *(*command).def.cast::<pg_sys::ColumnDef>();
                let is_not_null = |one: &*mut c_void| {
                    (*one.cast::<pg_sys::Constraint>()).contype == pg_sys::ConstrType::CONSTR_NOTNULL
                };
                for constraint in Vec::from_iter(elements(column.constraints).filter(is_not_null)) {
                    column.constraints = pg_sys::list_delete_ptr(column.constraints, constraint);
                    names.push(text(column.colname));
                }
            }
        }
        names
    }

    /// Returns the table that the statement gives a partition.
    pub fn partitioned_table(self) -> Result<Option<Oid>> {
        // SAFETY: as above.
        unsafe {
            match self.kind() {
                T_CreateStmt if !self.node::<pg_sys::CreateStmt>().partbound.is_null() => {
                    elements(self.node::<pg_sys::CreateStmt>().inhRelations)
                        .next()
                        .map_or(Ok(None), |name| relation(name.cast()))
                }
                _ if self.has_only(|command| command.subtype == AlterTableType::AT_AttachPartition) => {
                    relation(self.node::<pg_sys::AlterTableStmt>().relation)
                }
                _ => Ok(None),
            }
        }
    }

    /// Returns the existing tables whose columns a new table takes, by LIKE or by inheritance.
    pub fn models(self) -> Result<Vec<Oid>> {
        if self.kind() != T_CreateStmt {
            return Ok(Vec::new());
        }
        // SAFETY: as above.
        unsafe {
            let node = self.node::<pg_sys::CreateStmt>();
            let likes = elements(node.tableElts).filter(|one| (*one.cast::<pg_sys::Node>()).type_ == T_TableLikeClause);
            let names = likes.map(|like| (*like.cast::<pg_sys::TableLikeClause>()).relation);
            names
                .chain(elements(node.inhRelations).map(<*mut _>::cast))
                .filter_map(|name| relation(name).transpose())
                .collect()
        }
    }

    /// Returns the statement that an EXPLAIN ANALYZE runs, if that is DDL, and else this one.
    pub fn explained(self) -> Statement {
        // SAFETY: as above. By the time that EXPLAIN runs, its query is analyzed.
        unsafe {
            if self.kind() != T_ExplainStmt {
                return self;
            }
            let node = self.node::<pg_sys::ExplainStmt>();
            let mut options = elements(node.options).map(<*mut _>::cast::<pg_sys::DefElem>);
            let runs = options.any(|option| text((*option).defname) == "analyze" && pg_sys::defGetBoolean(option));
            let query = node.query.cast::<pg_sys::Query>().as_ref().filter(|query| runs && query.type_ == T_Query);
            query.map(|query| query.utilityStmt).filter(|inner| !inner.is_null()).map_or(self, Statement)
        }
    }

    /// Returns the view that the statement has created, which may have become a temporary one.
    pub fn created_view(self) -> Result<Option<Oid>> {
        // SAFETY: as above.
        if self.kind() == T_ViewStmt { unsafe { relation(self.node::<pg_sys::ViewStmt>().view) } } else { Ok(None) }
    }

    /// Returns the objects that the statement is about. There is at least one.
    pub fn targets(self) -> Result<Vec<Target>> {
        // SAFETY: as above.
        unsafe {
            let existing = |name: *mut pg_sys::RangeVar| relation(name).map(Target::Relation);
            let either = |name: *mut pg_sys::RangeVar, kind, other| {
                if name.is_null() { object(kind, other) } else { existing(name) }
            };
            let one = match self.kind() {
                T_CreateStmt => new(self.node::<pg_sys::CreateStmt>().relation),
                T_CreateTableAsStmt => new((*self.node::<pg_sys::CreateTableAsStmt>().into).rel),
                T_CreateSeqStmt => new(self.node::<pg_sys::CreateSeqStmt>().sequence),
                T_CompositeTypeStmt => new(self.node::<pg_sys::CompositeTypeStmt>().typevar),
                T_ViewStmt => new(self.node::<pg_sys::ViewStmt>().view),
                T_AlterTableStmt => existing(self.node::<pg_sys::AlterTableStmt>().relation),
                T_AlterSeqStmt => existing(self.node::<pg_sys::AlterSeqStmt>().sequence),
                T_RefreshMatViewStmt => existing(self.node::<pg_sys::RefreshMatViewStmt>().relation),
                T_IndexStmt => existing(self.node::<pg_sys::IndexStmt>().relation),
                T_CreateTrigStmt => existing(self.node::<pg_sys::CreateTrigStmt>().relation),
                T_RuleStmt => existing(self.node::<pg_sys::RuleStmt>().relation),
                T_CreatePolicyStmt => existing(self.node::<pg_sys::CreatePolicyStmt>().table),
                T_AlterPolicyStmt => existing(self.node::<pg_sys::AlterPolicyStmt>().table),
                T_CreateStatsStmt => match elements(self.node::<pg_sys::CreateStatsStmt>().relations).next() {
                    Some(name) if (*name.cast::<pg_sys::Node>()).type_ == T_RangeVar => existing(name.cast()),
                    _ => Ok(Target::Other(None)),
                },
                T_CreateFunctionStmt => Ok(qualified(self.node::<pg_sys::CreateFunctionStmt>().funcname)),
                T_CreateEnumStmt => Ok(qualified(self.node::<pg_sys::CreateEnumStmt>().typeName)),
                T_AlterEnumStmt => Ok(qualified(self.node::<pg_sys::AlterEnumStmt>().typeName)),
                T_AlterFunctionStmt => {
                    let node = self.node::<pg_sys::AlterFunctionStmt>();
                    object(node.objtype, node.func.cast())
                }
                T_AlterOwnerStmt if is_function(self.node::<pg_sys::AlterOwnerStmt>().objectType) => {
                    let node = self.node::<pg_sys::AlterOwnerStmt>();
                    object(node.objectType, node.object)
                }
                T_CreateDomainStmt => Ok(qualified(self.node::<pg_sys::CreateDomainStmt>().domainname)),
                T_CreateExtensionStmt => {
                    Ok(Target::Extension(text(self.node::<pg_sys::CreateExtensionStmt>().extname)))
                }
                T_RenameStmt => {
                    let node = self.node::<pg_sys::RenameStmt>();
                    either(node.relation, node.renameType, node.object)
                }
                T_AlterObjectSchemaStmt => {
                    let node = self.node::<pg_sys::AlterObjectSchemaStmt>();
                    either(node.relation, node.objectType, node.object)
                }
                T_CommentStmt => {
                    let node = self.node::<pg_sys::CommentStmt>();
                    object(node.objtype, node.object)
                }
                T_DropStmt => {
                    let node = self.node::<pg_sys::DropStmt>();
                    return elements(node.objects).map(|name| object(node.removeType, name.cast())).collect();
                }
                T_GrantStmt => {
                    let node = self.node::<pg_sys::GrantStmt>();
                    return elements(node.objects).map(|name| object(node.objtype, name.cast())).collect();
                }
                _ => Ok(Target::Other(None)),
            };
            Ok(vec![one?])
        }
    }

    /// Returns true for a DROP with IF EXISTS.
    pub fn may_miss(self) -> bool {
        // SAFETY: the node is read as what its tag says.
        self.kind() == T_DropStmt && unsafe { self.node::<pg_sys::DropStmt>().missing_ok }
    }

    pub(super) fn kind(self) -> pg_sys::NodeTag {
        // SAFETY: each node begins with its tag.
        unsafe { (*self.0).type_ }
    }

    pub(super) fn pointer<T>(self) -> *mut T {
        self.0.cast()
    }

    /// Returns the commands of an ALTER TABLE.
    pub(super) fn commands(self) -> impl Iterator<Item = *mut pg_sys::AlterTableCmd> {
        // SAFETY: the statement's list of commands.
        let list = || unsafe { elements(self.node::<pg_sys::AlterTableStmt>().cmds) };
        (self.kind() == T_AlterTableStmt).then(list).into_iter().flatten().map(<*mut _>::cast)
    }

    pub(super) unsafe fn node<'a, T>(self) -> &'a T {
        // SAFETY: the caller has looked at the tag.
        unsafe { &*self.0.cast() }
    }

    /// Returns true for an ALTER TABLE whose commands all pass a test.
    fn has_only(self, test: impl Fn(&pg_sys::AlterTableCmd) -> bool) -> bool {
        // SAFETY: the statement's list of commands.
        self.kind() == T_AlterTableStmt
            && unsafe { elements(self.node::<pg_sys::AlterTableStmt>().cmds).all(|command| test(&*command.cast())) }
    }

    fn concurrent_flag(self) -> Option<*mut bool> {
        // SAFETY: each node is read as what its tag says.
        unsafe {
            match self.kind() {
                T_IndexStmt => Some(&raw mut (*self.0.cast::<pg_sys::IndexStmt>()).concurrent),
                T_DropStmt => Some(&raw mut (*self.0.cast::<pg_sys::DropStmt>()).concurrent),
                _ if self.has_only(|command| command.subtype == AlterTableType::AT_DetachPartition) => {
                    let command = elements(self.node::<pg_sys::AlterTableStmt>().cmds).next()?;
                    Some(
                        &raw mut (*(*command.cast::<pg_sys::AlterTableCmd>()).def.cast::<pg_sys::PartitionCmd>())
                            .concurrent,
                    )
                }
                _ => None,
            }
        }
    }
}

unsafe fn is_restart(option: *mut c_void) -> bool {
    // SAFETY: the caller's option of a sequence.
    unsafe { text((*option.cast::<pg_sys::DefElem>()).defname) == "restart" }
}

pub(super) unsafe fn text(text: *const c_char) -> String {
    // SAFETY: the caller's text is NUL-terminated.
    unsafe { CStr::from_ptr(text) }.to_string_lossy().into_owned()
}

unsafe fn new(name: *const pg_sys::RangeVar) -> Result<Target> {
    // SAFETY: the caller's node.
    unsafe {
        let schema = pg_sys::get_namespace_name(try_pg(|| RangeVarGetCreationNamespace(name))?);
        Ok(Target::New {
            schema: if schema.is_null() { String::new() } else { text(schema) },
            name: text((*name).relname),
        })
    }
}

unsafe fn qualified(names: *const pg_sys::List) -> Target {
    // SAFETY: the caller's list of strings.
    unsafe {
        let schema = Vec::from_iter(elements(names)).into_iter().nth_back(1);
        Target::Other(schema.map(|schema| text((*schema.cast::<pg_sys::String>()).sval)))
    }
}

fn is_function(kind: pg_sys::ObjectType::Type) -> bool {
    [OBJECT_FUNCTION, OBJECT_PROCEDURE, OBJECT_ROUTINE].contains(&kind)
}

/// Reads a name as DROP, COMMENT and GRANT have it.
unsafe fn object(kind: pg_sys::ObjectType::Type, name: *mut pg_sys::Node) -> Result<Target> {
    // SAFETY: the caller's node, or null; it is read as what its tag says.
    unsafe {
        let named = |names: *mut pg_sys::List| relation(pg_sys::makeRangeVarFromNameList(names)).map(Target::Relation);
        match (kind, name.as_ref().map_or(T_Invalid, |name| name.type_)) {
            (OBJECT_DATABASE | OBJECT_ROLE | OBJECT_TABLESPACE | OBJECT_PARAMETER_ACL | OBJECT_LARGEOBJECT, _)
            | (OBJECT_PUBLICATION | OBJECT_SUBSCRIPTION | OBJECT_EVENT_TRIGGER, _)
            | (OBJECT_FDW | OBJECT_FOREIGN_SERVER | OBJECT_FOREIGN_TABLE, _) => Ok(Target::OfServer),
            (OBJECT_EXTENSION, T_String) => Ok(Target::Extension(text((*name.cast::<pg_sys::String>()).sval))),
            (OBJECT_TABLE | OBJECT_VIEW | OBJECT_MATVIEW | OBJECT_INDEX | OBJECT_SEQUENCE, T_List) => {
                named(name.cast())
            }
            (OBJECT_COLUMN | OBJECT_TABCONSTRAINT | OBJECT_TRIGGER | OBJECT_RULE | OBJECT_POLICY, T_List) => {
                named(pg_sys::list_delete_last(pg_sys::list_copy(name.cast())))
            }
            (_, T_RangeVar) => relation(name.cast()).map(Target::Relation),
            (_, T_ObjectWithArgs) => {
                let found = if is_function(kind) {
                    try_pg(|| LookupFuncWithArgs(kind, name.cast(), true))?
                } else {
                    Oid::INVALID
                };
                Ok(match qualified((*name.cast::<pg_sys::ObjectWithArgs>()).objname) {
                    Target::Other(schema) if found != Oid::INVALID => Target::Function(found, schema),
                    other => other,
                })
            }
            (_, T_TypeName) => Ok(qualified((*name.cast::<pg_sys::TypeName>()).names)),
            // A schema, or all objects of a kind in it.
            (_, T_String) => Ok(Target::Other(Some(text((*name.cast::<pg_sys::String>()).sval)))),
            _ => Ok(Target::Other(None)),
        }
    }
}
