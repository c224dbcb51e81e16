//! Edits of JSON that do nothing where a damaged file has another type. Assigning through an index would panic there.

use serde_json::{Value, json};

pub(crate) fn set(object: &mut Value, name: &str, value: impl Into<Value>) {
    if let Some(fields) = object.as_object_mut() {
        fields.insert(name.to_owned(), value.into());
    }
}

pub(crate) fn take(object: &mut Value, name: &str) -> Option<Value> {
    object.as_object_mut()?.remove(name)
}

/// Removes the field `name` if it is a list, and returns its items.
pub(crate) fn take_list(object: &mut Value, name: &str) -> Vec<Value> {
    let Some(Value::Array(items)) = object.get_mut(name) else {
        return Vec::new();
    };
    let items = std::mem::take(items);
    take(object, name);
    items
}

/// Appends `item` to the list in the field `name`, which may be absent.
pub(crate) fn push(object: &mut Value, name: &str, item: impl Into<Value>) {
    if let Some(fields) = object.as_object_mut()
        && let Value::Array(items) = fields.entry(name).or_insert_with(|| json!([]))
    {
        items.push(item.into());
    }
}

/// The items of `list`. Any other value has none.
pub(crate) fn items(list: &Value) -> &[Value] {
    list.as_array().map_or(&[], Vec::as_slice)
}

/// The items of the list at the JSON `pointer`.
pub(crate) fn each<'a>(
    value: &'a mut Value,
    pointer: &str,
) -> impl Iterator<Item = &'a mut Value> + use<'a> {
    let list = value.pointer_mut(pointer).and_then(Value::as_array_mut);
    list.into_iter().flatten()
}
