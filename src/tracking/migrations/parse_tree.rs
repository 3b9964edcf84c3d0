//! Reads from a utility statement's parse tree what matters to tracked tables.
//!
//! Unsafe: parse nodes.

use crate::error::Result;
use crate::pg::executor::elements;
use crate::pg::parser::relation;
use crate::pg::partition;
use pgrx::pg_sys::{self, NodeTag, Oid};
use std::ffi::CStr;

/// A statement that may concern tracked tables.
#[derive(Default)]
pub struct Statement {
    /// The existing tables that it names, or None if it is about something else than tables.
    pub tables: Option<Vec<Oid>>,
    /// The relation that it alters.
    pub altered: Option<Oid>,
    /// Columns whose values it replaces by something else than a cast of them.
    pub computed: Vec<String>,
    /// Columns with any USING. A cast too may lead through a type that changes the values.
    pub converted: Vec<String>,
    /// True if it may write rows again without firing triggers.
    pub rewrites: bool,
    /// True if it may do so to a partition alone, whose columns cannot be changed by themselves.
    pub rewrites_partition: bool,
    pub partition: Option<PartitionChange>,
    /// True if it may drop columns of tables that it does not name.
    pub cascades: bool,
    /// True if it may drop tables that it does not name, other than their partitions.
    pub takes_tables_along: bool,
    pub drops_tables: bool,
    /// The stream that it makes a table track, by creating gundb's trigger as a dump does.
    pub tracks: Option<String>,
    /// The history whose guard it creates, as a restore does.
    pub guards: Option<Oid>,
    pub changes_owner: bool,
    /// True if it may give the altered relation another name or schema, or else renames a schema.
    pub renames: bool,
    /// True if it may give the altered table a sequence, or change one.
    pub changes_sequences: bool,
    /// The sequence that it alters; invalid if it creates one.
    pub sequence: Option<Oid>,
    /// Further tables that it makes parents or partitions.
    pub relatives: Vec<Oid>,
    /// The targets of the foreign keys that it adds.
    pub referenced: Vec<Oid>,
    /// True if it may give a table code of a user's: a trigger, rule or index.
    pub adds_code: bool,
    /// The table and the name of the policy that it creates.
    pub policy: Option<(Oid, String)>,
}

#[derive(Clone, Copy)]
pub enum PartitionChange {
    /// ATTACH PARTITION, or CREATE TABLE ... PARTITION OF.
    Add {
        parent: Oid,
        /// The mode in which PostgreSQL locks it.
        lock: u32,
    },
    Detach {
        parent: Oid,
        table: Oid,
        is_concurrent: bool,
    },
}

const TABLE_OR_INDEX: [pg_sys::ObjectType::Type; 2] =
    [pg_sys::ObjectType::OBJECT_TABLE, pg_sys::ObjectType::OBJECT_INDEX];

/// Kinds of objects whose DROP ... CASCADE takes no partition away from its table.
const SPARES_TABLES: [pg_sys::ObjectType::Type; 7] = {
    use pg_sys::ObjectType::*;
    [OBJECT_TABLE, OBJECT_VIEW, OBJECT_MATVIEW, OBJECT_INDEX, OBJECT_SEQUENCE, OBJECT_TRIGGER, OBJECT_FUNCTION]
};

const REWRITES_PARTITION: &[pg_sys::AlterTableType::Type] = &[
    pg_sys::AlterTableType::AT_SetLogged,
    pg_sys::AlterTableType::AT_SetUnLogged,
    pg_sys::AlterTableType::AT_SetAccessMethod,
    #[cfg(any(feature = "pg17", feature = "pg18"))]
    pg_sys::AlterTableType::AT_SetExpression,
];

const CHANGES_SEQUENCES: [pg_sys::AlterTableType::Type; 5] = [
    pg_sys::AlterTableType::AT_AddColumn,
    pg_sys::AlterTableType::AT_ColumnDefault,
    pg_sys::AlterTableType::AT_AddIdentity,
    pg_sys::AlterTableType::AT_SetIdentity,
    pg_sys::AlterTableType::AT_AlterColumnType,
];

/// Returns None for a statement that cannot concern tracked tables.
///
/// # Safety
/// `node` is a node of the parser's making.
pub unsafe fn read(node: *const pg_sys::Node) -> Result<Option<Statement>> {
    use NodeTag::*;
    let mut it = Statement::default();
    // SAFETY: each node is read as what its tag says.
    unsafe {
        match (*node).type_ {
            T_AlterTableStmt => {
                let node = &*node.cast::<pg_sys::AlterTableStmt>();
                (it.altered, it.rewrites) = (relation(node.relation)?, true);
                it.tables = TABLE_OR_INDEX.contains(&node.objtype).then(|| Vec::from_iter(it.altered));
                for command in elements(node.cmds).map(|command| &*command.cast::<pg_sys::AlterTableCmd>()) {
                    it.changes_owner |= command.subtype == pg_sys::AlterTableType::AT_ChangeOwner;
                    it.changes_sequences |= CHANGES_SEQUENCES.contains(&command.subtype);
                    if command.subtype == pg_sys::AlterTableType::AT_AddInherit {
                        it.relatives.extend(relation(command.def.cast())?);
                    }
                    it.referenced.extend(referenced(command.def)?);
                    it.rewrites_partition |= REWRITES_PARTITION.contains(&command.subtype);
                    if let Some(parent) = it.altered.filter(|parent| partition::is_partitioned(*parent))
                        && let Some(statement) = of_partition(parent, command)?
                    {
                        return Ok(Some(statement));
                    }
                    if command.subtype == pg_sys::AlterTableType::AT_AlterColumnType {
                        let name = CStr::from_ptr(command.name);
                        let using = (*command.def.cast::<pg_sys::ColumnDef>()).raw_default;
                        it.converted.extend((!using.is_null()).then(|| name.to_string_lossy().into_owned()));
                        if !is_cast_of(using, name) {
                            it.computed.push(name.to_string_lossy().into_owned());
                        }
                    }
                }
            }
            // The node of a foreign table begins with that of a table.
            T_CreateStmt | T_CreateForeignTableStmt => {
                let parents = elements((*node.cast::<pg_sys::CreateStmt>()).inhRelations);
                it.relatives = parents.filter_map(|name| relation(name.cast()).transpose()).collect::<Result<_>>()?;
                let pg_sys::CreateStmt { if_not_exists, relation: name, .. } = *node.cast::<pg_sys::CreateStmt>();
                if it.relatives.is_empty() {
                    return Ok(None);
                }
                if !(*node.cast::<pg_sys::CreateStmt>()).partbound.is_null() {
                    let is_skipped = if_not_exists && exists_where_created(name);
                    let lock = if is_skipped { pg_sys::AccessShareLock } else { pg_sys::AccessExclusiveLock };
                    it.partition = it.relatives.pop().map(|parent| PartitionChange::Add { parent, lock });
                }
                it.tables = Some(Vec::new());
            }
            T_CreateTrigStmt => {
                let node = &*node.cast::<pg_sys::CreateTrigStmt>();
                let text = |name: *mut core::ffi::c_void| CStr::from_ptr((*name.cast::<pg_sys::String>()).sval);
                let is_track = elements(node.funcname).map(text).eq([c"gundb", c"track"]);
                it.tracks = elements(node.args).next().filter(|_| is_track).map(|it| text(it).to_string_lossy().into());
                if elements(node.funcname).map(text).eq([c"gundb", c"guard_tracked"]) {
                    it.guards = relation(node.relation)?;
                }
                (it.tables, it.adds_code) = (Some(Vec::new()), true);
            }
            T_RuleStmt | T_IndexStmt => (it.tables, it.adds_code) = (Some(Vec::new()), true),
            T_CreatePolicyStmt => {
                let node = &*node.cast::<pg_sys::CreatePolicyStmt>();
                let name = CStr::from_ptr(node.policy_name).to_string_lossy().into_owned();
                (it.tables, it.policy) = (Some(Vec::new()), relation(node.table)?.map(|table| (table, name)));
            }
            T_AlterSeqStmt => {
                (it.tables, it.sequence) =
                    (Some(Vec::new()), relation((*node.cast::<pg_sys::AlterSeqStmt>()).sequence)?);
            }
            T_CreateSeqStmt if (*(*node.cast::<pg_sys::CreateSeqStmt>()).sequence).relpersistence as u8 != b't' => {
                (it.tables, it.sequence) = (Some(Vec::new()), Some(Oid::INVALID));
            }
            T_RenameStmt => {
                let node = &*node.cast::<pg_sys::RenameStmt>();
                it.altered = relation(node.relation)?;
                it.renames = node.renameType == pg_sys::ObjectType::OBJECT_SCHEMA
                    || it.altered.is_some() && node.subname.is_null();
                it.tables = TABLE_OR_INDEX.contains(&node.renameType).then(|| Vec::from_iter(it.altered));
            }
            T_AlterObjectSchemaStmt => {
                it.altered = relation((*node.cast::<pg_sys::AlterObjectSchemaStmt>()).relation)?;
                it.renames = it.altered.is_some();
                it.tables = it.altered.map(|table| vec![table]);
            }
            T_ClusterStmt => it.rewrites = true,
            T_DropStmt => {
                let node = &*node.cast::<pg_sys::DropStmt>();
                it.cascades = node.behavior == pg_sys::DropBehavior::DROP_CASCADE;
                it.takes_tables_along = it.cascades && !SPARES_TABLES.contains(&node.removeType);
                if node.removeType == pg_sys::ObjectType::OBJECT_TABLE {
                    it.drops_tables = true;
                    let names = elements(node.objects)
                        .map(|name| pg_sys::makeRangeVarFromNameList(name.cast::<pg_sys::List>()));
                    it.tables = Some(names.filter_map(|name| relation(name).transpose()).collect::<Result<_>>()?);
                }
            }
            T_DropOwnedStmt => (it.cascades, it.takes_tables_along) = (true, true),
            T_AlterTypeStmt | T_AlterEnumStmt | T_AlterOwnerStmt | T_ReassignOwnedStmt => {}
            _ => return Ok(None),
        }
    }
    Ok(Some(it))
}

/// Returns the tables to which a new constraint or column refers. CREATE TABLE adds its foreign keys by ALTER TABLE.
unsafe fn referenced(node: *mut pg_sys::Node) -> Result<Vec<Oid>> {
    // SAFETY: each node is read as what its tag says.
    unsafe {
        let constraints = match node.as_ref().map(|node| node.type_) {
            Some(NodeTag::T_Constraint) => vec![node.cast()],
            Some(NodeTag::T_ColumnDef) => elements((*node.cast::<pg_sys::ColumnDef>()).constraints).collect(),
            _ => Vec::new(),
        };
        constraints.iter().filter_map(|one| relation((*one.cast::<pg_sys::Constraint>()).pktable).transpose()).collect()
    }
}

unsafe fn exists_where_created(name: *const pg_sys::RangeVar) -> bool {
    // SAFETY: catalog lookups for the caller's node.
    unsafe { pg_sys::get_relname_relid((*name).relname, pg_sys::RangeVarGetCreationNamespace(name)) != Oid::INVALID }
}

/// Reads ATTACH or DETACH PARTITION, which is the only command of its statement.
unsafe fn of_partition(parent: Oid, command: &pg_sys::AlterTableCmd) -> Result<Option<Statement>> {
    use pg_sys::AlterTableType::{AT_AttachPartition, AT_DetachPartition, AT_DetachPartitionFinalize};
    if ![AT_AttachPartition, AT_DetachPartition, AT_DetachPartitionFinalize].contains(&command.subtype) {
        return Ok(None);
    }
    // SAFETY: these commands have such a node.
    let node = unsafe { &*command.def.cast::<pg_sys::PartitionCmd>() };
    // SAFETY: a node of the parser's making.
    let table = unsafe { relation(node.name)? };
    let mut it = Statement { tables: Some(Vec::new()), ..Statement::default() };
    if command.subtype == AT_AttachPartition {
        it.relatives.extend(table);
        it.partition = Some(PartitionChange::Add { parent, lock: pg_sys::ShareUpdateExclusiveLock });
    } else {
        let is_concurrent = node.concurrent || command.subtype == AT_DetachPartitionFinalize;
        it.partition = table.map(|table| PartitionChange::Detach { parent, table, is_concurrent });
    }
    Ok(Some(it))
}

/// Returns whether the expression of USING is absent, only casts the column, or reads it in UTC as arriving values are.
unsafe fn is_cast_of(mut node: *const pg_sys::Node, column: &CStr) -> bool {
    // SAFETY: each node is read as what its tag says.
    unsafe {
        while let Some(inner) = node.as_ref().and_then(|_| operand_of_cast(node)) {
            node = inner;
        }
        let is_column = |field: *mut core::ffi::c_void| {
            (*field.cast::<pg_sys::Node>()).type_ == NodeTag::T_String
                && CStr::from_ptr((*field.cast::<pg_sys::String>()).sval) == column
        };
        node.is_null()
            || (*node).type_ == NodeTag::T_ColumnRef
                && elements((*node.cast::<pg_sys::ColumnRef>()).fields).last().is_some_and(is_column)
    }
}

unsafe fn operand_of_cast(node: *const pg_sys::Node) -> Option<*const pg_sys::Node> {
    // SAFETY: each node is read as what its tag says. The parser makes AT TIME ZONE a call.
    unsafe {
        if (*node).type_ != NodeTag::T_FuncCall {
            return ((*node).type_ == NodeTag::T_TypeCast).then(|| (*node.cast::<pg_sys::TypeCast>()).arg.cast_const());
        }
        let call = &*node.cast::<pg_sys::FuncCall>();
        let name = elements(call.funcname).map(|part| CStr::from_ptr((*part.cast::<pg_sys::String>()).sval));
        let [zone, operand] = Vec::from_iter(elements(call.args).map(|it| it.cast::<pg_sys::Node>()))[..] else {
            return None;
        };
        let zone = ((*zone).type_ == NodeTag::T_A_Const).then(|| &(*zone.cast::<pg_sys::A_Const>()).val)?;
        let is_utc = zone.node.type_ == NodeTag::T_String
            && CStr::from_ptr(zone.sval.sval).to_bytes().eq_ignore_ascii_case(b"UTC");
        (is_utc && name.eq([c"pg_catalog", c"timezone"])).then_some(operand.cast_const())
    }
}
